using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>What a log file says about one stream. It holds until a later file of the series has another row.</summary>
internal sealed record StreamRow
{
    public required StreamKey Key { get; init; }

    public required Chain Chain { get; init; }

    public string? Name { get; init; }

    /// <summary>The catalog that has created the stream.</summary>
    public CatalogKey? Catalog { get; init; }

    public bool IsCatalog { get; init; }

    public bool IsTyped { get; init; }

    /// <inheritdoc cref="StreamStatus.SqliteVersion"/>
    public string? SqliteVersion { get; init; }

    /// <inheritdoc cref="PublishedStatus.MaxSqlSteps"/>
    public long? MaxSqlSteps { get; init; }

    /// <summary>The member's. By it, a node that starts recognizes its own folder.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>The member has this index on its disk. If it starts with less, its disk is an old copy.</summary>
    public long Durable { get; init; }

    /// <summary>The term of the leader that the member is up to date with; otherwise 0. Only nodes of one cluster share a term.</summary>
    public long Term { get; init; }

    /// <summary>How many milliseconds after its leader the member may learn of a commit.</summary>
    public int Slack { get; init; }

    /// <summary>Set if the member has entries after the chain: they were committed after this time, or it is 0 for not known.</summary>
    public long? BehindSince { get; init; }

    /// <summary>The node is taking a whole backup of the stream, or is about to.</summary>
    public bool IsCopying { get; init; }

    /// <summary>The entries in this file; null for none.</summary>
    public Run[]? Runs { get; init; }

    /// <summary>Entries up to the end of the chain that the log has decided to skip.</summary>
    public Skip[]? Skips { get; init; }

    /// <summary>The migrations among the entries in this file; null for none.</summary>
    public Migration[]? Migrations { get; init; }

    /// <summary>The row without what concerns only the entries in its file.</summary>
    public StreamRow WithoutEntries() => this with { Runs = null, Skips = null, Migrations = null };

    /// <summary>Consecutive entries, which are compressed together.</summary>
    /// <param name="After">The index before the first.</param>
    /// <param name="Last">The last.</param>
    /// <param name="FirstTime">The time of the first <see cref="CommitMark"/>.</param>
    /// <param name="LastTime">The time of the last.</param>
    /// <param name="Slack">The greatest slack of the marks.</param>
    /// <param name="Size">The bytes before compression.</param>
    /// <param name="Length">The bytes in the file.</param>
    /// <param name="Checksum">The checksum of those.</param>
    internal sealed record Run(long After, long Last, long FirstTime, long LastTime, int Slack, int Size, int Length, uint Checksum);

    /// <inheritdoc cref="Features.Skips.SkippedEntry"/>
    internal sealed record Skip(long Index, string? Failure);

    /// <summary>An entry that migrates the state.</summary>
    /// <param name="Index">The entry.</param>
    /// <param name="Name">The ID of a migration of EF Core; null if the entry raises the state machine version.</param>
    /// <param name="Version">That version, or 0.</param>
    internal sealed record Migration(long Index, string? Name, int Version);
}
