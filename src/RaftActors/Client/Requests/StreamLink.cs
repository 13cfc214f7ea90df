using RaftActors.Configuration;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Network.Adapter;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// What the handles and the actors of one member share: the stream's definition and settings, the gate for clients' requests, and the
/// status that the member publishes.
/// </summary>
internal sealed class StreamLink : StreamContext
{
    /// <summary>Creates the shared state of a member that has not started yet, with its request gate and an empty status.</summary>
    public StreamLink(StreamDefinition definition, StreamSettings settings)
        : base(definition, settings)
    {
        Gate = new RequestGate(this);
        Status = new PublishedStatus(this);
    }

    /// <summary>
    /// The free disk space and file descriptors of this member's node, as last measured. All members on the node share the object.
    /// </summary>
    public NodeResources Resources { get; init; } = new();

    /// <summary>The committed entries that the continuous backup has not saved yet; null on a node without a backup folder.</summary>
    public BackupTail? BackupTail { get; init; }

    /// <summary>
    /// A function that finds out whether this node vetoes founding the stream as a new, empty one, because it has signs of earlier data;
    /// its result is null if not. It neither blocks nor fails. The property is null for a member that never vetoes.
    /// </summary>
    public Func<Task<FoundingVeto?>>? FindVeto { get; init; }

    /// <summary>Called when the member's journal holds a history of its stream, at a start or after the founding. It does not block.</summary>
    public Action? OnHasData { get; init; }

    /// <summary>True if the member's journal already held a history of its stream when this process started the member.</summary>
    public bool HadDataAtStart { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// A function that compares the member's replayed log with what the backup folder has recorded of it. It does not block. The property
    /// is null on a node without backups.
    /// </summary>
    public Func<RaftCore, Task<DiskFinding>>? CheckDisk { get; init; }

    /// <summary>The node's folder of continuous backups; null if it has none.</summary>
    public string? BackupFolder { get; init; }

    /// <summary>
    /// Knows which peers Akka.Remote has quarantined, so that the member's health can name that as a cause; null if none is watched.
    /// </summary>
    public QuarantineWatch? Quarantines { get; init; }

    /// <summary>
    /// Called repeatedly once the member has had no leader for an election timeout, so that the node checks whether a deployment explains
    /// that. Null if no such check applies to this stream.
    /// </summary>
    public Action? OnLeaderless { get; init; }

    /// <summary>
    /// How much disk space is left for this member's writes. A catalog, the stream that records which other streams exist, always sees
    /// enough: its entries are few and small, and deleting a stream to free space needs them.
    /// </summary>
    public DiskSpace DiskSpace
    {
        get
        {
            DiskSpace ofNode = Resources.Space;
            return Definition.IsCatalog ? DiskSpace.Enough : ofNode;
        }
    }

    /// <summary>The entrance for clients' requests, which admits them and passes them to the member's actor.</summary>
    public RequestGate Gate { get; }

    /// <summary>What the member's actors publish for other threads, such as the leader and the applied index.</summary>
    public PublishedStatus Status { get; }

    /// <summary>Tracks which callback the newest instance of the state machine is running; null before the first instance.</summary>
    public CallbackWatch? Calls { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// The newest instance of the state machine if its state is on disk, for clients that read its store directly; otherwise null.
    /// </summary>
    public IStateOnDisk? OnDisk { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Set by a client that uses the member's store directly, such as EF Core's, while it has a problem that makes the member's health
    /// degraded. Null while there is none.
    /// </summary>
    public string? ClientWarning { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// A function that the node awaits before a shutdown stops the member, so that a client such as EF Core's can send its last requests.
    /// It ends soon and never fails. Null if no client needs it.
    /// </summary>
    public Func<Task>? BeforeShutdown { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The call that the state machine is in; null while it is idle. Thread-safe.</summary>
    public MachineCall? CurrentCall => Calls?.Call;
}
