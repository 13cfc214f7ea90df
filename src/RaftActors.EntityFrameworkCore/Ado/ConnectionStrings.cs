using System.Data.Common;
using System.Text;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>The names under which a connection shows its database. No keyword can choose a file, or configure a database.</summary>
/// <remarks>
/// Some libraries take such a name as the path of a SQLite file, and would keep their data on one node without any error. So no name is a
/// valid path: Linux and macOS have nothing below <c>/dev/null</c>, and Windows allows no angle brackets.
/// </remarks>
internal static class ConnectionStrings
{
    public const string Keyword = "Raft Stream";

    public const string Missing = $"The connection string names no database. Set it to \"{Keyword}=name\".";

    // Every parser of connection strings drops a keyword that has no value.
    private const string NoPath = "/dev/null/<no file>=;";

    public static string Of(string database)
    {
        StringBuilder text = new(NoPath);
        DbConnectionStringBuilder.AppendKeyValuePair(text, Keyword, database);
        return text.ToString();
    }

    public static string DataSourceOf(string database) => $"/dev/null/<{Keyword} {database.Replace('/', '|').Replace('\\', '|')}>";

    /// <summary>The name of the database; empty if the string is.</summary>
    /// <exception cref="ArgumentException">The string is malformed, or has another keyword.</exception>
    public static string DatabaseIn(string? text) => new ReplicatedStringBuilder { ConnectionString = text }.Database;

    /// <exception cref="InvalidOperationException">The string is not that of the database.</exception>
    public static void Check(string? given, string database)
    {
        if (!Names(given, database))
        {
            throw Refusal(database);
        }
    }

    // The message does not repeat the string, which may have a password.
    public static InvalidOperationException Refusal(string database) => new(
        $"This context uses the replicated database \"{database}\", and cannot be given a connection string or a file as well. Remove "
        + "SetConnectionString, or the UseSqlite that follows UseRaft; in OnConfiguring, call it only if IsConfigured is false. "
        + "For a database per tenant, register AddRaftCatalog<RaftDatabase, byte[]>, and pass the tenant's stream to UseRaft. "
        + "In a test, call AddRaftTestNode, or remove the service IDbContextOptionsConfiguration<TContext> before AddDbContext.");

    private static bool Names(string? given, string database)
    {
        try
        {
            // The second form is the short one that users write, without quotes around the name.
            return given == Of(database) || given == $"{Keyword}={database}" || DatabaseIn(given) == database;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
