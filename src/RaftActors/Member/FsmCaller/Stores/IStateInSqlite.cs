namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>An <see cref="IStateOnDisk"/> whose results depend on its process's SQLite library, which may differ between members.</summary>
internal interface IStateInSqlite
{
    /// <summary>The version of that library, such as 3.50.4.</summary>
    string SqliteVersion { get; }

    /// <summary>The other version that had written the open store, before an update or on the member that sent it; else null.</summary>
    string? PreviousSqlite { get; }

    /// <summary>
    /// Its commands run none of the application's code. One that throws on only some members then shows no bug that a person has to
    /// judge, so those members fetch the state of one that has applied it.
    /// </summary>
    bool RunsOnlySql { get; }

    /// <summary>False if its commands and migrations draw no random numbers, or bring their own seeds.</summary>
    bool NeedsSeeds { get; }

    /// <summary>The limit on the work of a command.</summary>
    long MaxCommandSteps { get; }

    /// <summary>A command that is a byte array, for an operator to read; null if it cannot tell. It uses no state.</summary>
    string? Describe(byte[] command);
}
