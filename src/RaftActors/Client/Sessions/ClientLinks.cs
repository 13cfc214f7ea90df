using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// The actor that carries the requests of all clients in one actor system to other nodes. All requests that wait for the same node leave in
/// one <see cref="RequestBatch"/>, whatever their stream and client. It matches answers to attempts and reports timeouts, but never
/// retries.
/// </summary>
/// <remarks>After each change of the connection, requests wait for a <see cref="GatewayProbe"/>.</remarks>
[LogCategory("RaftActors.Sessions")]
internal sealed class ClientLinks : UntypedActor, IWithTimers
{
    /// <summary>The timer key and message that make this actor check its attempts for passed deadlines.</summary>
    private static readonly object Scan = new();

    /// <summary>The shortest delay before a check for passed deadlines, since each check goes through all open attempts.</summary>
    private static readonly TimeSpan MinScanInterval = TimeSpan.FromMilliseconds(20);

    private readonly RemotingSettings _settings = RemotingSettings.OfClient(Context.System.Settings.Config);

    /// <summary>The link to each node that a request was addressed to. A link is removed when its connection is lost.</summary>
    private readonly Dictionary<Address, NodeLink> _links = [];

    /// <summary>
    /// The attempts that were sent in a batch and are neither answered nor cancelled, by the token (a number) that their answer will carry.
    /// Overdue ones stay, for a late answer.
    /// </summary>
    private readonly Dictionary<long, RemoteAttempt> _inFlight = [];

    /// <summary>The attempts that are not sent yet, because their node has not said that it takes batches.</summary>
    private readonly List<RemoteAttempt> _awaitingProbe = [];

    /// <summary>A reused buffer for the answers of the batch that is being handled. It is empty between messages.</summary>
    private readonly List<BatchedAnswer> _answers = [];

    /// <summary>Limits how often a malformed batch of answers is logged.</summary>
    private readonly RateLimitedLog _badFrames = new(TimeSpan.FromSeconds(10));

    /// <summary>
    /// The next unused number for an attempt's token, a probe's question or a link's id. It starts at random, so that answers to an earlier
    /// incarnation of this actor match nothing.
    /// </summary>
    private long _nextId = Random.Shared.NextInt64(1, long.MaxValue / 2);

    /// <summary>
    /// The deadline for which the <see cref="Scan"/> timer is set; <see cref="TimeSpan.MaxValue"/> if the timer is not running.
    /// </summary>
    private TimeSpan _scanAt = TimeSpan.MaxValue;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    /// <summary>
    /// Returns the queue into which the clients of an actor system put their remote attempts. The first call starts the actor that serves
    /// it.
    /// </summary>
    public static Gathered<RemoteAttempt> Of(ActorSystem system) => system.WithExtension<Intake, IntakeProvider>().Attempts;

    /// <summary>Subscribes to Akka.Remote's events, to learn when a connection to a node is established or lost.</summary>
    protected override void PreStart() => RemotingEvents.Subscribe(Context.System, Self);

    /// <summary>Ends all open attempts without an answer, so that their engines do not wait for them.</summary>
    protected override void PostStop()
    {
        foreach (RemoteAttempt attempt in _inFlight.Values.Concat(_awaitingProbe))
        {
            attempt.End(null);
        }
    }

    /// <summary>Handles new attempts, batches of answers, answers to probes, changes of connections, and the timer for deadlines.</summary>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Gathered<RemoteAttempt> attempts:
                attempts.Take(SendOrCancel);
                break;
            case AnswerBatch batch:
                OnAnswerBatch(batch);
                break;
            case ActorIdentity { MessageId: long question } identity:
                OnProbeAnswer(question, isPresent: identity.Subject is not null);
                break;
            case AssociatedEvent { RemoteAddress: var node } when _links.TryGetValue(node, out NodeLink? link):
                // Another process may be there now.
                link.Probe = NewProbe(node);
                SendAwaitingProbe(node);
                break;
            case AssociatedEvent { RemoteAddress: var node }:
                SendAwaitingProbe(node);
                break;
            case RemotingLifecycleEvent change when RemotingEvents.AddressOf(change) is { } node:
                _links.Remove(node, out NodeLink? lost);
                lost?.Transfers.Reset();
                break;
            case var _ when ReferenceEquals(message, Scan):
                EndOverdue();
                break;
        }
    }

    /// <summary>
    /// Passes the answer to an <c>Identify</c> to the probe that has asked it. The attempts that waited for that node are then
    /// sent, if it takes batches.
    /// </summary>
    private void OnProbeAnswer(long question, bool isPresent)
    {
        if (_links.FirstOrDefault(link => link.Value.Probe.Take(question, isPresent)).Key is { } node)
        {
            SendAwaitingProbe(node);
        }
    }

    /// <summary>
    /// Sends the attempts that clients have queued, batched by node. An attempt whose answer nobody needs any more is cancelled instead.
    /// </summary>
    private void SendOrCancel(List<RemoteAttempt> attempts)
    {
        TimeSpan now = Now;
        foreach (RemoteAttempt attempt in attempts)
        {
            if (attempt.IsUnwanted)
            {
                Cancel(attempt);
            }
            else
            {
                attempt.Deadline = now + attempt.Limit;
                Send(attempt, now);
            }
        }

        Flush();
    }

    /// <summary>Adds one attempt to its node's batch. It waits if the node has not said yet that it takes batches.</summary>
    private void Send(RemoteAttempt attempt, TimeSpan now)
    {
        NodeLink link = GetOrCreateLink(attempt.Node);
        if (link.Probe.IsOpen)
        {
            attempt.Deadline = now + attempt.Limit;
            ScheduleScan(attempt.Deadline, now);
            link.Add(attempt, now);
            return;
        }

        if (link.Probe.AskIfDue(now))
        {
            attempt.Greet();
        }

        _awaitingProbe.Add(attempt);
        ScheduleScan(attempt.Deadline, now);
    }

    /// <summary>Returns the link to a node. If there is none, creates one with a new id and a new probe.</summary>
    private NodeLink GetOrCreateLink(Address node)
    {
        ref NodeLink? link = ref CollectionsMarshal.GetValueRefOrAddDefault(_links, node, out _);
        link ??= new NodeLink(Context, node, _settings, AssignToken) { Id = _nextId++, Probe = NewProbe(node) };
        return link;
    }

    /// <summary>Creates a probe for a node, with a unique number for its question.</summary>
    private GatewayProbe NewProbe(Address node) => new(Context, node, _nextId++);

    /// <summary>Gives an attempt the next token, by which its answer is matched, and records it as in flight. Returns the token.</summary>
    private long AssignToken(RemoteAttempt attempt)
    {
        attempt.Token = _nextId;
        _inFlight.Add(_nextId, attempt);
        return _nextId++;
    }

    /// <summary>
    /// Removes the attempt with this token from those in flight, and drops its unfinished fragments. False if there is no such attempt.
    /// </summary>
    private bool TryRemoveInFlight(long token, [NotNullWhen(true)] out RemoteAttempt? attempt)
    {
        bool wasOpen = _inFlight.Remove(token, out attempt);
        attempt?.Transfers?.Forget(token);
        return wasOpen;
    }

    /// <summary>
    /// Passes the attempts that waited for this node's probe to <see cref="Send"/> again. Those that were replaced or are no longer
    /// wanted are dropped.
    /// </summary>
    private void SendAwaitingProbe(Address node)
    {
        List<RemoteAttempt> due =
            _awaitingProbe.FindAll(attempt => attempt.Node == node && !attempt.IsReplaced && !attempt.IsUnwanted);
        _awaitingProbe.RemoveAll(attempt => attempt.Node == node);
        TimeSpan now = Now;
        due.ForEach(attempt => Send(attempt, now));
        Flush();
    }

    /// <summary>Sends the partly filled batch of every link.</summary>
    private void Flush()
    {
        foreach (NodeLink link in _links.Values)
        {
            link.Flush();
        }
    }

    /// <summary>
    /// Drops an attempt whose answer nobody needs, and tells its node if it was sent. The link is flushed first, so that an attempt in the
    /// current batch has its token. A read is ended as cancelled.
    /// </summary>
    private void Cancel(RemoteAttempt attempt)
    {
        NodeLink? link = _links.GetValueOrDefault(attempt.Node);
        link?.Flush();
        if (attempt.Token is { } token && TryRemoveInFlight(token, out _))
        {
            link?.Cancel(token);
        }

        if (attempt.IsRead)
        {
            attempt.End(PendingRead.Cancelled);
        }
    }

    /// <summary>Decodes a node's batch of answers and handles each. A malformed batch is logged and dropped.</summary>
    private void OnAnswerBatch(AnswerBatch batch)
    {
        if (batch.TryRead(_answers))
        {
            _answers.ForEach(OnAnswer);
        }
        else if (_badFrames.MayWrite(Now, out long suppressed))
        {
            // The requests that the batch has answered time out, and their engines repeat them.
            LogLines.BadFrame(Context.GetLogger(), "a member", "a batch of answers is malformed", suppressed);
        }

        _answers.Clear();
    }

    /// <summary>
    /// Handles one item of a batch of answers: a final answer, a fragment of one, a notice of progress, or the refusal of a whole batch.
    /// For fragments and their acknowledgements, the item's token is the id of the link.
    /// </summary>
    private void OnAnswer(BatchedAnswer answer)
    {
        switch (answer.Answer)
        {
            case BatchRefused refused:
                FailRefusedBatch(answer.Token, refused);
                break;
            case BatchNotice.Running when _inFlight.GetValueOrDefault(answer.Token) is { IsUnwanted: false } running:
                running.OnRunning(Now);
                break;
            case BatchNotice.AnswerWaits when _inFlight.TryGetValue(answer.Token, out RemoteAttempt? waiting):
                waiting.Transfers = _links.GetValueOrDefault(waiting.Node)?.Transfers;
                break;
            case BatchNotice.FragmentReceived:
                FindLink(answer.Token)?.Transfers.OnAcknowledged(Now);
                break;
            case AnswerFragment fragment when FindLink(answer.Token) is { } link:
                OnAnswerFragment(fragment, link);
                break;
            case ProposalAnswer or ReadAnswer when TryRemoveInFlight(answer.Token, out RemoteAttempt? attempt):
                attempt.End(answer.Answer);
                break;
        }
    }

    /// <summary>Returns the link with this id; null if its connection has been lost since.</summary>
    private NodeLink? FindLink(long id) => _links.Values.FirstOrDefault(link => link.Id == id);

    /// <summary>
    /// Adds a fragment to the large answer that it belongs to, acknowledges it, and ends the attempt once the answer is complete. The
    /// transfer is cancelled if the caller has gone. An answer above the size limit fails at its first fragment.
    /// </summary>
    private void OnAnswerFragment(AnswerFragment fragment, NodeLink link)
    {
        object? answer = null;
        RemoteAttempt? attempt = _inFlight.GetValueOrDefault(fragment.Token);
        if (attempt is not { IsCallerGone: false })
        {
            // The engine still needs the end of a command's attempt, but not its result.
            answer = attempt is { IsRead: false } ? AnswerFragment.WithPayload(fragment.Answer, []) : null;
            link.Transfers.Skip(Now);
            link.Transfers.Forget(fragment.Token);
            link.Cancel(fragment.Token);
        }
        else if (Fragments.LengthIfFirst(fragment.Body) is { } bytes && bytes > _settings.MaxMessageBytes)
        {
            string why = PayloadLimits.ExceedsMessage(attempt.IsRead ? "answer" : "result", bytes, _settings.MaxMessageBytes);
            answer = attempt.IsRead ? PayloadLimits.OfRead(why) : PayloadLimits.OfResult(why);
        }
        else if (link.Transfers.TryAdd(fragment.Body, Now, out byte[]? whole, out _))
        {
            attempt.OnFragment(link.Transfers, Now);
            answer = whole is null ? null : AnswerFragment.WithPayload(fragment.Answer, whole);
        }

        link.Acknowledge();
        if (answer is not null)
        {
            OnAnswer(new BatchedAnswer(fragment.Token, answer));
        }
    }

    /// <summary>
    /// Fails for good every open attempt of a batch that the node has refused as a whole. The batch's tokens are consecutive, starting at
    /// <paramref name="first"/>.
    /// </summary>
    private void FailRefusedBatch(long first, BatchRefused refused)
    {
        foreach (long token in _inFlight.Keys)
        {
            bool isInBatch = token >= first && token - first < refused.Count;
            if (isInBatch && TryRemoveInFlight(token, out RemoteAttempt? attempt))
            {
                // Nobody acknowledges a fragment that is refused.
                attempt.Transfers?.Reset();
                attempt.End(attempt.IsRead
                    ? new ReadFailed(refused.Reason, NodeId.None, CanRetry: false)
                    : new ProposalRefused(RefusalCode.Invalid, refused.Reason));
            }
        }
    }

    /// <summary>
    /// Handles all attempts whose deadline has passed, and sets the timer for the next deadline. Those that are unsent, because their
    /// node has not said that it takes batches, end without an answer.
    /// </summary>
    private void EndOverdue()
    {
        TimeSpan now = Now;
        _awaitingProbe.FindAll(attempt => attempt.Deadline <= now).ForEach(static attempt => attempt.End(null));
        _awaitingProbe.RemoveAll(attempt => attempt.Deadline <= now);
        Array.ForEach([.. _inFlight.Values.Where(attempt => attempt.Deadline <= now)], attempt => OnDeadline(attempt, now));
        _scanAt = TimeSpan.MaxValue;
        IEnumerable<TimeSpan> deadlines = _inFlight.Values.Concat(_awaitingProbe).Select(static attempt => attempt.Deadline);
        ScheduleScan(deadlines.DefaultIfEmpty(TimeSpan.MaxValue).Min(), now);
    }

    /// <summary>
    /// Handles a sent attempt whose deadline has passed. It is cancelled if nobody needs its answer. It gets more time while its fragments
    /// make progress and its caller still waits. Otherwise its timeout is reported, once.
    /// </summary>
    private void OnDeadline(RemoteAttempt attempt, TimeSpan now)
    {
        TimeSpan silentAt = attempt.Transfers?.ProgressAt + attempt.Limit ?? now;
        attempt.Deadline = now + attempt.Limit;
        if (attempt.IsUnwanted)
        {
            Cancel(attempt);
            return;
        }

        if (attempt.IsOverdue)
        {
            return;
        }

        bool isTransferring = silentAt > now;
        if (isTransferring && attempt.CallDeadline > now)
        {
            attempt.Deadline = silentAt < attempt.CallDeadline ? silentAt : attempt.CallDeadline;
        }
        else
        {
            ReportTimeout(attempt, isTransferring, now);
        }
    }

    /// <summary>
    /// Tells the engine that an attempt has timed out: with an explanation if its fragments were still being transferred, and otherwise as
    /// no answer. The attempt stays in flight for a late answer.
    /// </summary>
    private void ReportTimeout(RemoteAttempt attempt, bool isTransferring, TimeSpan now)
    {
        const string TooSlow = "the time was up while it was being transferred. It needs a longer timeout, a faster link or less data";

        // A member answers when its own timeout ends. So the actor that takes batches may be gone, and the node is probed again.
        _links.GetValueOrDefault(attempt.Node)?.Probe.AskIfDue(now);
        attempt.Transfers?.StopSending(attempt.Token!.Value);
        attempt.IsOverdue = true;
        if (isTransferring)
        {
            attempt.End(attempt.IsRead ? new ReadFailed(TooSlow, NodeId.None, CanRetry: true) : new OutcomeUnknown(TooSlow));
        }
        else
        {
            attempt.End(null);
        }
    }

    /// <summary>
    /// Sets the timer that checks deadlines to <paramref name="due"/>, unless it is already set for that time or earlier.
    /// </summary>
    private void ScheduleScan(TimeSpan due, TimeSpan now)
    {
        if (due < _scanAt)
        {
            _scanAt = due;
            Timers.StartSingleTimer(Scan, Scan, due - now > MinScanInterval ? due - now : MinScanInterval);
        }
    }

    /// <summary>The Akka extension that holds an actor system's one queue to its <see cref="ClientLinks"/> actor.</summary>
    private sealed class Intake(IActorRef links) : IExtension
    {
        /// <summary>The queue of attempts for the <see cref="ClientLinks"/> actor. Any thread may add to it.</summary>
        public Gathered<RemoteAttempt> Attempts { get; } = new(links);
    }

    private sealed class IntakeProvider : ExtensionIdProvider<Intake>
    {
        /// <summary>
        /// Starts the <see cref="ClientLinks"/> actor on the consensus dispatcher. While the actor system terminates, the queue leads
        /// nowhere instead.
        /// </summary>
        public override Intake CreateExtension(ExtendedActorSystem system)
        {
            try
            {
                Props props = ActorProps.Of(() => new ClientLinks()).WithDispatcher(HoconNames.Consensus);
                return new Intake(system.SystemActorOf(props, "raft-client-links"));
            }
            catch (InvalidOperationException)
            {
                // The actor system terminates, and its clients end their calls.
                return new Intake(ActorRefs.Nobody);
            }
        }
    }
}
