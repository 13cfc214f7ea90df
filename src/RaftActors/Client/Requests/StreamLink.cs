using RaftActors.Configuration;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Network.Adapter;

namespace RaftActors.Internal.Client.Requests;

/// <summary>A member's context with its mutable parts, for the handles and actors that need those.</summary>
internal sealed class StreamLink : StreamContext
{
    public StreamLink(StreamDefinition definition, StreamSettings settings)
        : base(definition, settings)
    {
        Gate = new RequestGate(this);
        Status = new PublishedStatus(this);
    }

    /// <summary>Those of its node.</summary>
    public NodeResources Resources { get; init; } = new();

    /// <summary>Null on a node without a backup folder.</summary>
    public BackupTail? BackupTail { get; init; }

    /// <summary>
    /// Finds out whether this node vetoes the founding of the stream. It neither blocks nor fails. Null for a member that never does.
    /// </summary>
    public Func<Task<FoundingVeto?>>? FindVeto { get; init; }

    /// <summary>The node's folder of continuous backups; null if it has none.</summary>
    public string? BackupFolder { get; init; }

    public QuarantineWatch? Quarantines { get; init; }

    /// <summary>Called again and again once the member has had no leader for an election timeout.</summary>
    public Action? OnLeaderless { get; init; }

    /// <summary>A catalog's own entries are few and small, and deleting a stream needs them.</summary>
    public DiskSpace DiskSpace => Resources.Space is not DiskSpace.Enough and var space && !Definition.IsCatalog ? space : DiskSpace.Enough;

    public RequestGate Gate { get; }

    public PublishedStatus Status { get; }

    /// <summary>That of the newest instance of the state machine.</summary>
    public CallbackWatch? Calls { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The newest instance of a state machine on disk, for clients that read its store themselves.</summary>
    public IStateOnDisk? OnDisk { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Why such a client makes the member degraded; null if none does.</summary>
    public string? ClientWarning { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Sends the last requests of such a client, before a shutdown stops the member. It ends soon, and never fails.</summary>
    public Func<Task>? BeforeShutdown { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The call that the state machine is in; null while it is idle. Thread-safe.</summary>
    public MachineCall? CurrentCall => Calls?.Call;
}
