using System.Text.Json.Serialization;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Members;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>
/// What the header of a log file says about one stream. It holds until a later file of the series has another row. It is stored as JSON, so
/// the names of its properties are part of the format.
/// </summary>
internal sealed record StreamRow
{
    /// <summary>The id, identity and generation of the stream that this row describes.</summary>
    public required StreamKey Key { get; init; }

    /// <summary>The range of entries that the folder holds of the stream, including this file's, and its newest whole backup.</summary>
    public required Chain Chain { get; init; }

    /// <summary>The stream's name; null if it has only an id.</summary>
    public string? Name { get; init; }

    /// <summary>The catalog that has created the stream; null if the stream is no tenant of a catalog.</summary>
    public CatalogKey? Catalog { get; init; }

    /// <summary>True if the stream is a catalog, which lists tenant streams. A restore reads it before those.</summary>
    public bool IsCatalog { get; init; }

    /// <summary>
    /// True if the stream has a typed state machine, so that its entries hold commands in envelopes rather than plain bytes.
    /// </summary>
    public bool IsTyped { get; init; }

    /// <inheritdoc cref="StreamStatus.SqliteVersion"/>
    public string? SqliteVersion { get; init; }

    /// <inheritdoc cref="PublishedStatus.MaxSqlSteps"/>
    public long? MaxSqlSteps { get; init; }

    /// <summary>The incarnation ID of the member that wrote the row. A node that starts recognizes its own folder by it.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>
    /// The last committed index on the writing member's disk. If the member later starts with less, its disk is an old copy.
    /// </summary>
    public long Durable { get; init; }

    /// <summary>The term of the entry at <see cref="Durable"/>; 0 if it is unknown, as in the files of 0.7.0 and earlier.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long DurableTerm { get; init; }

    /// <summary>
    /// The term of the leader that the writing member is up to date with; otherwise 0. Nodes recognize the folders of their own cluster by
    /// it. Only from a row with a term may a restore conclude that nothing was committed after the saved entries.
    /// </summary>
    public long Term { get; init; }

    /// <summary>
    /// How many milliseconds after its leader the writing member may learn of a commit; 0 unless it is a follower. A restore subtracts it
    /// from the file's time, to learn until when the saved entries are certainly complete.
    /// </summary>
    public int Slack { get; init; }

    /// <summary>
    /// Set if the member has committed entries that the folder does not hold yet: they were committed after this time in Unix milliseconds,
    /// or at an unknown time if it is 0. Null if the folder has all its entries.
    /// </summary>
    public long? BehindSince { get; init; }

    /// <summary>
    /// True if the node is taking the stream's next whole backup (a copy of its complete state), or is about to, so that the other nodes do
    /// not take it too.
    /// </summary>
    public bool IsCopying { get; init; }

    /// <summary>Describes the compressed blocks of the stream's entries (runs) that this log file holds, in order; null for none.</summary>
    public Run[]? Runs { get; init; }

    /// <summary>
    /// The saved entries that the stream has decided to skip instead of applying them; null for none. A restore skips them even if it ends
    /// before the later entry that holds the decision.
    /// </summary>
    public Skip[]? Skips { get; init; }

    /// <summary>
    /// The entries in this log file that migrate the state to a new schema or version; null for none. A restore learns from them which
    /// migrations it undoes, without reading the entries.
    /// </summary>
    public Migration[]? Migrations { get; init; }

    /// <summary>True if the row only says that the stream exists and has a state. The node has saved nothing of it yet.</summary>
    [JsonIgnore]
    public bool IsPlaceholder => Chain == Chain.None && Term == 0;

    /// <summary>Returns the row without its runs, skips and migrations, which concern only its own file.</summary>
    public StreamRow WithoutEntries() => this with { Runs = null, Skips = null, Migrations = null };

    /// <summary>Describes consecutive entries that are compressed together in a log file.</summary>
    /// <param name="After">The index before the first entry.</param>
    /// <param name="Last">The index of the last entry.</param>
    /// <param name="FirstTime">The time of the first <see cref="CommitMark"/>, in Unix milliseconds.</param>
    /// <param name="LastTime">The time of the last mark.</param>
    /// <param name="Slack">By how many milliseconds the time of a mark may be late, at most.</param>
    /// <param name="Size">The bytes before compression.</param>
    /// <param name="Length">The bytes in the file.</param>
    /// <param name="Checksum">The CRC-32C of the bytes in the file.</param>
    internal sealed record Run(long After, long Last, long FirstTime, long LastTime, int Slack, int Size, int Length, uint Checksum);

    /// <inheritdoc cref="Features.Skips.SkippedEntry"/>
    internal sealed record Skip(long Index, string? Failure);

    /// <summary>An entry that migrates the state.</summary>
    /// <param name="Index">The entry.</param>
    /// <param name="Name">The ID of a migration of EF Core; null if the entry raises the state machine version.</param>
    /// <param name="Version">That version, or 0.</param>
    internal sealed record Migration(long Index, string? Name, int Version);
}
