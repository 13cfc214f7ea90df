using System.Collections.Concurrent;
using System.Text;
using Akka.Actor;
using Akka.Event;

namespace RaftActors.Hosting.Catalog;

/// <summary>This node's member of a catalog's stream, for the parts that read and write it. Thread-safe.</summary>
internal sealed class CatalogLink(ActorSystem system, string name, RaftCatalogOptions options)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(100);

    private readonly TaskCompletionSource<RaftStream> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<uint, string> _firstAddresses = new();

    public ActorSystem System => system;

    public string Name => name;

    public RaftCatalogOptions Options => options;

    public uint FirstId { get; } = options.FirstIdOf(name);

    public CatalogView View { get; } = new();

    public ILoggingAdapter Log { get; } = Logging.GetLogger(system, typeof(CatalogLink));

    public RaftStreams Streams => field ??= RaftStreams.Get(system);

    public uint Self => Streams.Settings.NodeId.Value;

    public TimeSpan Now => system.Scheduler.MonotonicClock;

    /// <summary>The least time between two passes over all streams. It grows with their number, which bounds the passes' cost.</summary>
    public TimeSpan PassInterval => TimeSpan.FromMilliseconds(5 + (View.State.Streams.Count / 20));

    public Task<RaftStream> Started => _started.Task;

    public void OnStarted(RaftStream stream) => _started.SetResult(stream);

    /// <summary>The configured address comes first, unless the membership has changed it since this node started.</summary>
    public Member MemberOf(CatalogNode node)
    {
        NodeId id = new(node.Id);
        bool hasMoved = _firstAddresses.GetOrAdd(node.Id, node.Address) != node.Address;
        return new Member(id, MemberKind.Voter, hasMoved ? node.Address : Streams.Settings.Nodes.GetValueOrDefault(id) ?? node.Address);
    }

    /// <summary>A linearizable read. Retries until it is cancelled.</summary>
    public async Task<CatalogState> ReadAsync(CancellationToken cancellationToken)
    {
        RaftStream stream = await Started.WaitAsync(cancellationToken).ConfigureAwait(false);
        while (await stream.ReadBarrierAsync(cancellationToken: cancellationToken).ConfigureAwait(false) is not ReadCompleted)
        {
            await Task.Delay(RetryAfter, cancellationToken).ConfigureAwait(false);
        }

        return View.State;
    }

    /// <summary>Returns a state that includes the command. Retries until it is cancelled.</summary>
    /// <exception cref="CommandRejectedException">The catalog refused it.</exception>
    public async Task<CatalogState> WriteAsync(CatalogCommand command, CancellationToken cancellationToken)
    {
        while (!await TryWriteAsync(command, null, cancellationToken).ConfigureAwait(false))
        {
            await Task.Delay(RetryAfter, cancellationToken).ConfigureAwait(false);
        }

        return View.State;
    }

    /// <summary>True when the view includes the command.</summary>
    /// <exception cref="CommandRejectedException">The catalog refused it.</exception>
    public async Task<bool> TryWriteAsync(CatalogCommand command, ProposeOptions? how, CancellationToken cancellationToken)
    {
        RaftStream stream = await Started.WaitAsync(cancellationToken).ConfigureAwait(false);
        byte[] entry = CatalogStateMachine.Encode(command);
        ProposalAnswer answer = await stream.ProposeAsync(entry, how, cancellationToken).ConfigureAwait(false);
        if (answer is not ProposalCommitted committed)
        {
            return false;
        }

        await View.UntilAsync(state => state.Index >= committed.Index.Value, cancellationToken).ConfigureAwait(false);
        return committed.Result.IsEmpty ? true : throw new CommandRejectedException(Encoding.UTF8.GetString(committed.Result.Span));
    }
}
