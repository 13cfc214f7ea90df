using Akka.Actor;
using Akka.Event;
using RaftActors.Logs;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>Commands and queries to the journal's stream, through a member on this node if there is one. Thread-safe.</summary>
internal sealed class Connection
{
    /// <summary>Other nodes tell by this actor that a node has a journal, so the name must not change.</summary>
    public const string ActorName = "raft-persistence";

    private static readonly TimeSpan FirstAnswerWithin = TimeSpan.FromMinutes(10);

    private readonly ActorSystem _system;
    private readonly IActorRef _client;
    private readonly RateLimitedLog _failures = new(TimeSpan.FromSeconds(30));
    private volatile bool _hasAnswered;

    /// <param name="system">The actor system.</param>
    /// <param name="options">The stream and its members.</param>
    /// <exception cref="ArgumentException">An address is invalid.</exception>
    public Connection(ExtendedActorSystem system, StreamClientOptions options)
    {
        _system = system;
        Timeout = options.Timeout;
        Log = Logging.GetLogger(system, typeof(RaftPersistence));

        // Among the system's actors it outlives the application's, which may persist until they stop.
        _client = system.SystemActorOf(StreamClient.Props<byte[]>(system, options), ActorName);
        string? transport = system.Settings.Config.GetStringList("akka.remote.enabled-transports", []).FirstOrDefault();
        long frame = system.Settings.Config.GetByteSize($"{transport ?? "akka.remote.dot-netty.tcp"}.maximum-frame-size", null)
            ?? int.MaxValue;
        MessageBytes = (int)Math.Min(frame - Limits.FrameReserve, Limits.Message);

        // Never disposed: it has no timer, and waiters hold its token.
        CancellationTokenSource terminated = new();
        Terminated = terminated.Token;
        _ = system.WhenTerminated.ContinueWith(_ => terminated.Cancel(), TaskScheduler.Default);
    }

    public TimeSpan Timeout { get; }

    /// <summary>The size of a command's operations, or of a page.</summary>
    public int MessageBytes { get; }

    public CancellationToken Terminated { get; }

    public ILoggingAdapter Log { get; }

    public TimeSpan Now => _system.Scheduler.MonotonicClock;

    /// <summary>Why a request was never sent: its timeout ran out while it waited behind others that failed.</summary>
    public string Unavailable => $"the journal was unavailable for {Timeout.TotalSeconds:0} s";

    /// <summary>How many of these encoded operations, from the first, one command carries. The first always fits.</summary>
    public int CountThatFit(IEnumerable<byte[]> operations)
    {
        int room = MessageBytes;
        return Math.Max(1, operations.Take(Limits.OperationsInCommand).TakeWhile(operation => (room -= operation.Length) >= 0).Count());
    }

    /// <summary>Applies encoded operations exactly once, in one command.</summary>
    /// <exception cref="ProposalFailedException">There was no result in time.</exception>
    public async Task<Outcome[]> ProposeAsync(IReadOnlyCollection<byte[]> operations)
    {
        byte[] result = await _client.ProposeAsync<byte[], byte[]>(Operation.Command(operations), CancellationToken.None)
            .ConfigureAwait(false);
        _hasAnswered = true;
        return Outcome.Decode(result);
    }

    /// <summary>A linearizable read.</summary>
    /// <param name="request">The request.</param>
    /// <param name="waitsForever">True to outlast any outage.</param>
    /// <param name="cancellation">Stops waiting.</param>
    /// <exception cref="QueryFailedException">There was no answer in time.</exception>
    public async Task<byte[]> ReadAsync(Request request, bool waitsForever, CancellationToken cancellation)
    {
        StreamQuery query = new(request.Encode());
        TimeSpan start = Now;
        while (true)
        {
            // The first node of a cluster starts before its quorum exists. An actor whose recovery failed then would stay stopped.
            bool isFirstContact = !_hasAnswered;
            try
            {
                return await AskAsync(query, cancellation).ConfigureAwait(false);
            }
            catch (QueryFailedException e) when (e.Answer.CanRetry && (waitsForever || (isFirstContact && Now - start < FirstAnswerWithin)))
            {
                await PauseAfterAsync(e.Answer.Reason, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits, through any outage, until the highest offset is another than this one.</summary>
    public async Task<Changes> WaitForChangesAsync(long after) => Changes.Decode(await _client
        .WaitForAsync(new ChangesAfter(after, MessageBytes), answer => HeadOf(answer) != after, Terminated).ConfigureAwait(false));

    /// <summary>Logs a failure that the caller will retry, and waits for that.</summary>
    public Task PauseAfterAsync(string failure, CancellationToken cancellation)
    {
        // Live queries outlast their node's voter at every stop.
        if (CoordinatedShutdown.Get(_system).ShutdownReason is null && _failures.MayWrite(Now, out _))
        {
            LogLines.Waiting(Log, failure);
        }

        return DelayAsync(TimeSpan.FromMilliseconds(200), cancellation);
    }

    /// <summary>Follows the actor system's scheduler, and so virtual time.</summary>
    public async Task DelayAsync(TimeSpan time, CancellationToken cancellation)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Terminated);
        either.Token.ThrowIfCancellationRequested();
        TaskCompletionSource due = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _system.Scheduler.Advanced.ScheduleOnce(time, () => due.TrySetResult());
        await due.Task.WaitAsync(either.Token).ConfigureAwait(false);
    }

    private static long HeadOf(byte[] changes) => Binary.Decode(changes, static from => from.ReadNumber());

    private async Task<byte[]> AskAsync(object message, CancellationToken cancellation)
    {
        // A request stays open when its caller stops waiting, so readers that are cancelled together must not send one each.
        cancellation.ThrowIfCancellationRequested();

        // The client answers within its timeout, unless it has stopped with the actor system. The application's ask-timeout must not apply.
        byte[] answer = await _client.Ask<byte[]>(message, System.Threading.Timeout.InfiniteTimeSpan, Terminated)
            .WaitAsync(cancellation).ConfigureAwait(false);
        _hasAnswered = true;
        return answer;
    }
}
