using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// Converts and arranges a command's parameters before anything runs. Members of every release bind <c>?</c> and <c>?2</c> by position, and
/// take any parameter that has a wanted name. With the list from here, that gives the result of Microsoft.Data.Sqlite.
/// </summary>
internal static class ClientParameters
{
    // SQLite itself refuses a higher number.
    private const int MaxNumber = 32766;

    /// <exception cref="InvalidOperationException">A value that the text needs is missing, ambiguous, or cannot be stored.</exception>
    public static StateParameters Resolve(string sql, StateParameters given)
    {
        DbParameter[] arranged = [.. given.Cast<DbParameter>()];
        RefuseDuplicates(sql, arranged);
        DbParameter?[] positional = sql.Contains('?', StringComparison.Ordinal) ? ByPosition(TokensOf(sql), arranged) : [];
        StateParameters resolved = new();
        foreach (DbParameter? parameter in positional)
        {
            resolved.Add(new SqliteParameter("", parameter is null ? null : ClientValues.ToStored(parameter)));
        }

        foreach (DbParameter parameter in positional is [] ? arranged : arranged.Except(positional.OfType<DbParameter>()))
        {
            try
            {
                resolved.Add(new SqliteParameter(parameter.ParameterName, ClientValues.ToStored(parameter)));
            }
            catch (InvalidOperationException) when (!TokensOf(sql).Exists(token => IsNamed(parameter, token)))
            {
                // A parameter that the text does not use may have any value.
            }
        }

        return resolved;
    }

    private static List<string> TokensOf(string sql) => SqlTokens.Of(Sqlite3.Utf8(sql));

    private static bool IsName(string token) => token is ['@' or ':' or '$' or '?', _, ..];

    private static bool IsNamed(DbParameter parameter, string token) =>
        IsName(token) && (parameter.ParameterName == token || token.AsSpan(1).SequenceEqual(parameter.ParameterName));

    private static void RefuseDuplicates(string sql, DbParameter[] given)
    {
        // The text is split only if two names are alike, which they hardly ever are.
        if (given.Length < 2
            || given.DistinctBy(static p => p.ParameterName.TrimStart('@', ':', '$', '?'), StringComparer.Ordinal).Count() == given.Length)
        {
            return;
        }

        foreach (string name in TokensOf(sql).Where(IsName))
        {
            if (given.Where(parameter => IsNamed(parameter, name)).DistinctBy(static parameter => parameter.Value).Skip(1).Any())
            {
                throw new InvalidOperationException($"The parameter {name} has several values. Add it only once.");
            }
        }
    }

    /// <summary>The parameters for <c>?</c> and <c>?2</c>, each at its position. Other positions are null.</summary>
    private static DbParameter?[] ByPosition(List<string> tokens, DbParameter[] given)
    {
        List<(string Token, int Number)> slots = [.. NumberedSlots(tokens).Where(static slot => slot.Number is > 0 and <= MaxNumber)];
        DbParameter?[] found = new DbParameter?[slots is [] ? 0 : slots.Max(static slot => slot.Number)];
        string[] names = [.. tokens.Where(IsName).Distinct(StringComparer.Ordinal)];
        foreach ((string token, int number) in slots)
        {
            DbParameter parameter = Array.Find(given, candidate => IsNamed(candidate, token))
                ?? UnclaimedAt(number - 1)
                ?? throw new InvalidOperationException($"The parameter {token} has no value. Give each parameter its name in the text.");

            // Each statement counts from 1, whereas a caller with more values than that has counted through the whole text.
            if (found[number - 1] is { } earlier && (earlier != parameter || (token == "?" && given.Length > found.Length)))
            {
                throw new InvalidOperationException("The parameter ? is ambiguous in a text of several statements. Use names.");
            }

            found[number - 1] = parameter;
        }

        return found;

        DbParameter? UnclaimedAt(int position) => given.ElementAtOrDefault(position) is { ParameterName: not ['?', _, ..] } parameter
            && !Array.Exists(names, name => IsNamed(parameter, name)) ? parameter : null;
    }

    /// <summary>Numbers the parameters of each statement as SQLite does, and returns those that begin with a question mark.</summary>
    private static IEnumerable<(string Token, int Number)> NumberedSlots(List<string> tokens)
    {
        HashSet<string> names = new(StringComparer.Ordinal);
        HashSet<int> named = [];
        int highest = 0;
        foreach (string token in tokens)
        {
            switch (token)
            {
                case ";":
                    names.Clear();
                    named.Clear();
                    highest = 0;
                    break;
                case "?":
                    yield return (token, ++highest);
                    break;
                case ['?', .. string digits] when int.TryParse(digits, CultureInfo.InvariantCulture, out int number) && named.Add(number):
                    highest = Math.Max(highest, number);
                    yield return (token, number);
                    break;
                case ['@' or ':' or '$', ..] when names.Add(token):
                    named.Add(++highest);
                    break;
            }
        }
    }
}
