using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Persistence.Store;

/// <summary>Runs constant SQL with positional parameters.</summary>
internal sealed class Sql(DbConnection connection)
{
    private readonly Dictionary<string, DbCommand> _commands = new(ReferenceEqualityComparer.Instance);

    public int Execute(string text, params ReadOnlySpan<object> values) => Bind(text, values).ExecuteNonQuery();

    /// <summary>The first value; null if that is NULL or there is no row.</summary>
    public long? Number(string text, params ReadOnlySpan<object> values) => Bind(text, values).ExecuteScalar() as long?;

    public DbDataReader Read(string text, params ReadOnlySpan<object> values) => Bind(text, values).ExecuteReader();

    [SuppressMessage("Security", "CA2100", Justification = "All texts are constants of this package.")]
    private DbCommand Bind(string text, ReadOnlySpan<object> values)
    {
        if (!_commands.TryGetValue(text, out DbCommand? command))
        {
            _commands[text] = command = connection.CreateCommand();
            command.CommandText = text;
            foreach (object _ in values)
            {
                command.Parameters.Add(command.CreateParameter());
            }
        }

        for (int i = 0; i < values.Length; i++)
        {
            command.Parameters[i].Value = values[i];
        }

        return command;
    }
}
