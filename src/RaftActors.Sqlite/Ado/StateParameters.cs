using System.Collections;
using System.Data.Common;
using Microsoft.Data.Sqlite;
using RaftActors.Features.Versions;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Ado;

/// <summary>The parameters of a command.</summary>
internal sealed class StateParameters : DbParameterCollection
{
    private readonly List<DbParameter> _items = [];

    public override int Count => _items.Count;

    public override object SyncRoot => _items;

    /// <summary>Whether <see cref="Bind"/> has thrown this, for a parameter that has no value.</summary>
    public static bool IsMissingValue(InvalidOperationException e) => e.Message.StartsWith("The parameter ", StringComparison.Ordinal);

    public override int Add(object value)
    {
        _items.Add((DbParameter)value);
        return _items.Count - 1;
    }

    public override void AddRange(Array values) => _items.AddRange(values.Cast<DbParameter>());

    public override void Clear() => _items.Clear();

    public override bool Contains(object value) => IndexOf(value) >= 0;

    public override bool Contains(string value) => IndexOf(value) >= 0;

    public override void CopyTo(Array array, int index) => ((ICollection)_items).CopyTo(array, index);

    public override IEnumerator GetEnumerator() => _items.GetEnumerator();

    public override int IndexOf(object value) => ((IList)_items).IndexOf(value);

    public override int IndexOf(string parameterName) => _items.FindIndex(item => item.ParameterName == parameterName);

    public override void Insert(int index, object value) => _items.Insert(index, (DbParameter)value);

    public override void Remove(object value) => ((IList)_items).Remove(value);

    public override void RemoveAt(int index) => _items.RemoveAt(index);

    public override void RemoveAt(string parameterName) => _items.RemoveAt(Find(parameterName));

    public void Bind(Session session, Statement statement)
    {
        // Before typed format 3, a command has bound ?1 to the first parameter, whatever its name.
        bool findsNumbers = (session.Format >= LogRules.SeededFormat || session.Phase == Phase.Reading)
            && Array.Exists(statement.Parameters, IsNumbered) && _items.Exists(static item => MayBeNumber(item.ParameterName));
        for (int i = 0, at = -1; i < statement.Parameters.Length; i++)
        {
            string? name = statement.Parameters[i];
            if (findsNumbers && name is null && !HasUnnumberedAt(i) && IsUnused(statement, i))
            {
                continue;
            }

            at = name switch
            {
                ['?', ..] when findsNumbers => IndexOfNumber(at, name, i),
                null or ['?', ..] => i,
                _ => IndexAfter(at, name),
            };
            if (at < 0 || at >= _items.Count)
            {
                throw new InvalidOperationException(
                    $"The parameter {name ?? "?"} has no value. The names of parameters are case-sensitive.");
            }

            object? value = SqlValues.ToStored(_items[at]);
            if (statement.DateModifiers.Contains(i) && StatementRules.IsLocalTime(value as string)
                && session.PhaseOf(statement) != Phase.Reading)
            {
                throw Rejections.Refusal(StatementRules.LocalTime);
            }

            try
            {
                session.Database.BindValue(statement.Handle, i + 1, value);
                statement.Values[i] = value;
            }
            catch (Exception e) when (e is SqliteException or OutOfMemoryException)
            {
                session.Classify(e);
                throw;
            }
        }
    }

    protected override DbParameter GetParameter(int index) => _items[index];

    protected override DbParameter GetParameter(string parameterName) => _items[Find(parameterName)];

    protected override void SetParameter(int index, DbParameter value) => _items[index] = value;

    protected override void SetParameter(string parameterName, DbParameter value) => _items[Find(parameterName)] = value;

    private static bool IsNumbered(string? name) => name is ['?', _, ..];

    // Dapper takes the prefix off a name.
    private static bool MayBeNumber(string? name) => name is ['?', _, ..] or [>= '1' and <= '9', ..];

    /// <summary>True for a place without a name below a numbered one, as the first two are in a text that has only <c>?3</c>.</summary>
    private static bool IsUnused(Statement statement, int place) => Array.FindIndex(statement.Parameters, place, IsNumbered) >= 0;

    private bool HasUnnumberedAt(int position) => position < _items.Count && !MayBeNumber(_items[position].ParameterName);

    /// <summary>The parameter that is named like <c>?2</c>, or else the one at its position, unless that has another number.</summary>
    private int IndexOfNumber(int previous, string name, int position)
    {
        int named = IndexAfter(previous, name);
        return named < 0 && HasUnnumberedAt(position) ? position : named;
    }

    // Parameters mostly come in the order of the text, so a long list takes linear time.
    private int IndexAfter(int previous, string name)
    {
        for (int i = 1; i <= _items.Count; i++)
        {
            int at = (previous + i) % _items.Count;
            string given = _items[at].ParameterName;
            if (name.AsSpan(1).SequenceEqual(given) || name == given)
            {
                return at;
            }
        }

        return -1;
    }

    private int Find(string parameterName) => IndexOf(parameterName) is >= 0 and var index
        ? index
        : throw new ArgumentException($"The command has no parameter {parameterName}.", nameof(parameterName));
}
