using System.Collections.Immutable;
using Akka.Actor;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>
/// One node with DCF's API: register callbacks, start it from the cluster JSON, write on the leader, and query it. Every stream that the
/// JSON gives the node runs in one ActorSystem over one port. Its methods are thread-safe, but callbacks must be registered
/// before the start.
/// </summary>
public sealed partial class Dcf : IAsyncDisposable
{
    private const string UserCode = "raft-actors.dispatchers.user-code";

    private readonly DcfCallbackTable _callbacks = new();
    private readonly DcfOptions _options;
    private readonly CancellationTokenSource _ending = new();
    private DcfMetadata? _metadata;
    private Task _pacing = Task.CompletedTask;
    private ActorSystem? _system;
    private ImmutableDictionary<StreamId, RaftStream> _streams = ImmutableDictionary<StreamId, RaftStream>.Empty;
    private ImmutableDictionary<StreamId, DcfStreamRun> _runs = ImmutableDictionary<StreamId, DcfStreamRun>.Empty;
    private int _state;

    /// <summary>Creates a node that is not started yet.</summary>
    /// <param name="options">Data path, settings, state machines.</param>
    public Dcf(DcfOptions? options = null) => _options = options ?? new DcfOptions();

    private enum State
    {
        New,
        Started,
        Stopped,
    }

    /// <summary>This node. None before the start.</summary>
    public NodeId NodeId { get; private set; }

    /// <summary>The cluster that is in force, from the metadata. Null before the start.</summary>
    public DcfClusterConfig? Cluster { get; private set; }

    /// <summary>The node's ActorSystem, for applications that run actors of their own alongside the streams.</summary>
    /// <exception cref="InvalidOperationException">The node is not started.</exception>
    public ActorSystem System => _system ?? throw new InvalidOperationException("The node is not started; call StartAsync first.");

    /// <summary>The streams this node belongs to, in ascending order.</summary>
    public IReadOnlyList<StreamId> Streams => [.. _streams.Keys.Order()];

    /// <summary>Registers the callback for committed writes of the leader.</summary>
    /// <param name="callback">
    /// Called in log order, one call at a time per stream. If it throws, the stream stops on this node before that entry, and reports the
    /// exception. The entry comes again after a restart or <see cref="ResumeAsync"/>.
    /// </param>
    /// <exception cref="InvalidOperationException">The node is started already.</exception>
    public void RegisterAfterWriter(AfterWriter callback) => Register(() => _callbacks.AfterWriter = callback);

    /// <summary>Registers the callback for entries that become committed on a follower.</summary>
    /// <inheritdoc cref="RegisterAfterWriter"/>
    public void RegisterConsensusNotify(ConsensusNotify callback) => Register(() => _callbacks.ConsensusNotify = callback);

    /// <summary>Registers the callback for the promotion and demotion of this node.</summary>
    /// <param name="callback">Called one call at a time per stream. Its exceptions are only logged.</param>
    /// <exception cref="InvalidOperationException">The node is started already.</exception>
    public void RegisterStatusNotify(StatusNotify callback) => Register(() => _callbacks.StatusNotify = callback);

    /// <summary>Registers the callback for a new leader.</summary>
    /// <inheritdoc cref="RegisterStatusNotify"/>
    public void RegisterElectionNotify(ElectionNotify callback) => Register(() => _callbacks.ElectionNotify = callback);

    /// <summary>Registers the callback for messages of other nodes (<see cref="SendMsg"/>).</summary>
    /// <inheritdoc cref="RegisterStatusNotify"/>
    public void RegisterMsgProc(MsgProc callback) => Register(() => _callbacks.MsgProc = callback);

    /// <summary>Registers the callback for what went wrong.</summary>
    /// <inheritdoc cref="RegisterStatusNotify"/>
    public void RegisterExceptionReport(ExceptionReport callback) => Register(() => _callbacks.ExceptionReport = callback);

    /// <summary>Registers the callback for log lines.</summary>
    /// <inheritdoc cref="RegisterStatusNotify"/>
    public void RegisterLogOutput(LogOutput callback) => Register(() => _callbacks.LogOutput = callback);

    /// <summary>Registers the callback that decrypts the password of the private key.</summary>
    /// <param name="callback">Called once at the start, when <c>SSL_PWD_CIPHERTEXT</c> is set.</param>
    /// <exception cref="InvalidOperationException">The node is started already.</exception>
    public void RegisterDecryptPwd(DecryptPwd callback) => Register(() => _callbacks.DecryptPwd = callback);

    /// <summary>Registers the callback that prepares threads for the others.</summary>
    /// <param name="callback">Called once on each thread that calls callbacks, before the first of them.</param>
    /// <exception cref="InvalidOperationException">The node is started already.</exception>
    public void RegisterThreadMemctxInit(ThreadMemctxInit callback) => Register(() => _callbacks.ThreadMemctxInit = callback);

    /// <summary>
    /// Starts the node (DCF: <c>dcf_start</c>). The first start checks <paramref name="cluster"/> and writes it to the metadata below the
    /// data path; every later start reads the metadata, takes from <paramref name="cluster"/> only changed addresses, and logs that.
    /// Completes when every stream has recovered and takes part.
    /// </summary>
    /// <param name="nodeId">This node, above 0.</param>
    /// <param name="cluster">The cluster JSON, or the older string form; see <see cref="DcfClusterConfig.Parse"/>.</param>
    /// <param name="cancellationToken">Stops waiting; what was started is stopped again.</param>
    /// <exception cref="DcfConfigurationException">Bad configuration, a node id that is not in it, a data path that cannot be used, or a
    /// port that is taken. Nothing runs then.</exception>
    /// <exception cref="RaftActorsException">A stream could not start; the message says why.</exception>
    /// <exception cref="InvalidOperationException">The node was started before.</exception>
    public async Task StartAsync(uint nodeId, string cluster, CancellationToken cancellationToken = default)
    {
        if (Interlocked.CompareExchange(ref _state, (int)State.Started, (int)State.New) != (int)State.New)
        {
            throw new InvalidOperationException("This node was started before; create a new Dcf to start it again.");
        }

        try
        {
            await StartOnceAsync(new NodeId(nodeId), cluster, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await StopAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Stops the node (DCF: <c>dcf_stop</c>): finishes or refuses what is open, gives up leadership, stops. May be called more than once.
    /// </summary>
    public async Task StopAsync()
    {
        Interlocked.Exchange(ref _state, (int)State.Stopped);
        await _ending.CancelAsync().ConfigureAwait(false);
        await _pacing.ConfigureAwait(false);
        ActorSystem? system = Interlocked.Exchange(ref _system, null);
        if (system is not null)
        {
            // The streams hook into the phases: they drain and step down before the remoting port closes.
            await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance).ConfigureAwait(false);
            await system.WhenTerminated.ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>The handle of one stream, for features that DCF's API lacks.</summary>
    /// <param name="stream">The stream.</param>
    /// <exception cref="StreamNotFoundException">This node does not belong to it.</exception>
    public RaftStream GetStream(StreamId stream) =>
        _streams.TryGetValue(stream, out RaftStream? found) ? found : throw new StreamNotFoundException(stream);

    /// <summary>
    /// Writes on the leader (DCF: <c>dcf_write</c>). Another node answers <see cref="DcfWriteStatus.NotLeader"/> and who leads.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="buffer">What to write; copied before the call returns.</param>
    /// <param name="key">Carried along and given to the callbacks.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be committed.</param>
    public Task<DcfWriteResult> WriteAsync(StreamId stream, ReadOnlyMemory<byte> buffer, ulong key = 0, CancellationToken cancellationToken = default) =>
        ProposeAsync(stream, buffer, new ProposeOptions { Key = key, Forward = false }, cancellationToken);

    /// <summary>Writes on any node (DCF: <c>dcf_universal_write</c>): a node that does not lead forwards to the one that does.</summary>
    /// <inheritdoc cref="WriteAsync"/>
    public Task<DcfWriteResult> UniversalWriteAsync(StreamId stream, ReadOnlyMemory<byte> buffer, ulong key = 0, CancellationToken cancellationToken = default) =>
        ProposeAsync(stream, buffer, new ProposeOptions { Key = key, Forward = true }, cancellationToken);

    /// <summary>
    /// Sends bytes to another node of the stream, outside the log, at most once (DCF: <c>dcf_send_msg</c>); there
    /// <see cref="RegisterMsgProc"/> gets them.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="destination">The node.</param>
    /// <param name="buffer">At most <c>max-user-message-size</c> bytes; copied before the call returns.</param>
    public MessageResult SendMsg(StreamId stream, NodeId destination, ReadOnlyMemory<byte> buffer) => GetStream(stream).SendMessage(destination, buffer);

    /// <summary>Sends the same bytes to every other node of the stream (DCF: <c>dcf_broadcast_msg</c>).</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="buffer">At most <c>max-user-message-size</c> bytes; copied before the call returns.</param>
    /// <returns>The result for each node.</returns>
    public ImmutableSortedDictionary<NodeId, MessageResult> BroadcastMsg(StreamId stream, ReadOnlyMemory<byte> buffer) => GetStream(stream).BroadcastMessage(buffer);

    private void Register(Action set)
    {
        if (_state != (int)State.New)
        {
            throw new InvalidOperationException("Callbacks must be registered before the start, so that they miss no events.");
        }

        set();
    }

    private async Task<DcfWriteResult> ProposeAsync(StreamId stream, ReadOnlyMemory<byte> buffer, ProposeOptions options, CancellationToken cancellationToken)
    {
        ProposalAnswer answer = await GetStream(stream).ProposeAsync(buffer, options, cancellationToken).ConfigureAwait(false);
        return answer switch
        {
            ProposalCommitted committed => new(DcfWriteStatus.Committed, committed.Index, NodeId.None, null),
            CommittedNotApplied committed => new(DcfWriteStatus.Committed, committed.Index, NodeId.None, committed.Reason),
            NotLeader other => new(DcfWriteStatus.NotLeader, LogIndex.Zero, other.Leader, "This node does not lead the stream."),
            Overloaded overloaded => new(DcfWriteStatus.Overloaded, LogIndex.Zero, NodeId.None, overloaded.Reason),
            ProposalRefused refused => new(DcfWriteStatus.Refused, LogIndex.Zero, NodeId.None, refused.Reason),
            OutcomeUnknown unknown => new(DcfWriteStatus.OutcomeUnknown, LogIndex.Zero, NodeId.None, unknown.Reason),
            _ => new(DcfWriteStatus.OutcomeUnknown, LogIndex.Zero, NodeId.None, $"Unexpected answer {answer.GetType().Name}."),
        };
    }
}
