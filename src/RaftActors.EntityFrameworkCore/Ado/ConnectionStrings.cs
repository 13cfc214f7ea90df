namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>The connection string of a replicated database only shows its name. No keyword can choose or configure a database.</summary>
internal static class ConnectionStrings
{
    public static string Of(string database) => $"Raft Stream={database}";

    /// <exception cref="InvalidOperationException">The string is not that of the database.</exception>
    public static void Check(string? given, string database)
    {
        if (given != Of(database))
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
}
