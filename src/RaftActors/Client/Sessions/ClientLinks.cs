using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Compatibility;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// One for each actor system whose clients talk to other nodes. All requests that wait for the same node leave in one
/// <see cref="RequestBatch"/>, whatever their stream and client. It matches the answers, and reports silence; it never repeats anything.
/// </summary>
/// <remarks>
/// After each change of the connection, requests wait for a <see cref="CapabilityProbe"/>: only with a node's extensions can they have
/// large results, run for longer than one attempt, or be cancelled.
/// </remarks>
[LogCategory("RaftActors.Sessions")]
internal sealed class ClientLinks : UntypedActor, IWithTimers
{
    private static readonly object Scan = new();
    private static readonly TimeSpan MinScanInterval = TimeSpan.FromMilliseconds(20);

    private readonly RemotingSettings _settings = RemotingSettings.OfClient(Context.System.Settings.Config);
    private readonly Dictionary<Address, NodeLink> _links = [];
    private readonly Dictionary<long, RemoteAttempt> _open = [];
    private readonly List<RemoteAttempt> _unsent = [];
    private readonly List<BatchedAnswer> _answers = [];
    private readonly RateLimitedLog _badFrames = new(TimeSpan.FromSeconds(10));

    // Tokens, questions and links. The answers to an earlier incarnation must match none.
    private long _next = Random.Shared.NextInt64(1, long.MaxValue / 2);
    private TimeSpan _scanAt = TimeSpan.MaxValue;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    /// <summary>Where the clients of an actor system put their attempts.</summary>
    public static Gathered<RemoteAttempt> Of(ActorSystem system) => system.WithExtension<Intake, IntakeProvider>().Attempts;

    protected override void PreStart() => RemotingEvents.Subscribe(Context.System, Self);

    protected override void PostStop()
    {
        foreach (RemoteAttempt attempt in _open.Values.Concat(_unsent))
        {
            attempt.End(null);
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Gathered<RemoteAttempt> attempts:
                attempts.Take(Send);
                break;
            case AnswerBatch batch:
                Take(batch);
                break;
            case ActorIdentity { MessageId: long question } identity:
                if (_links.FirstOrDefault(link => link.Value.Probe.Take(question, identity.Subject is not null)).Key is { } asked)
                {
                    SendUnsent(asked);
                }

                break;
            case AssociatedEvent { RemoteAddress: var node } when _links.TryGetValue(node, out NodeLink? link):
                // Another release may be there now.
                link.Probe = NewProbe(node);
                SendUnsent(node);
                break;
            case AssociatedEvent { RemoteAddress: var node }:
                SendUnsent(node);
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

    private void Send(List<RemoteAttempt> attempts)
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

    private void Send(RemoteAttempt attempt, TimeSpan now)
    {
        NodeLink link = CollectionsMarshal.GetValueRefOrAddDefault(_links, attempt.Node, out _)
            ??= new NodeLink(Context, attempt.Node, _settings, Open) { Id = _next++, Probe = NewProbe(attempt.Node) };
        NodeReads reads = link.Probe.Reads;
        if (reads != NodeReads.Extensions && link.Probe.AskIfDue(now) && reads == NodeReads.Unknown)
        {
            attempt.Greet();
        }

        if (reads == NodeReads.Unknown)
        {
            _unsent.Add(attempt);
            ScanAt(attempt.Deadline, now);
        }
        else if (reads != NodeReads.Extensions && attempt.Request.Data.Length > link.MaxFrameBytes)
        {
            attempt.EndAsTooLarge(link.MaxFrameBytes);
        }
        else if (reads == NodeReads.SingleRequests)
        {
            attempt.SendAlone();
        }
        else
        {
            ScanAt(attempt.Deadline = now + attempt.Limit, now);
            link.Add(attempt, now);
        }
    }

    private CapabilityProbe NewProbe(Address node) => new(Context, node, (_next += CapabilityProbe.Questions) - CapabilityProbe.Questions);

    private long Open(RemoteAttempt attempt)
    {
        attempt.Token = _next;
        _open.Add(_next, attempt);
        return _next++;
    }

    private bool Close(long token, [NotNullWhen(true)] out RemoteAttempt? attempt)
    {
        bool wasOpen = _open.Remove(token, out attempt);
        attempt?.Transfers?.Forget(token);
        return wasOpen;
    }

    private void SendUnsent(Address node)
    {
        List<RemoteAttempt> due = _unsent.FindAll(attempt => attempt.Node == node && !attempt.IsReplaced && !attempt.IsUnwanted);
        _unsent.RemoveAll(attempt => attempt.Node == node);
        TimeSpan now = Now;
        due.ForEach(attempt => Send(attempt, now));
        Flush();
    }

    private void Flush()
    {
        foreach (NodeLink link in _links.Values)
        {
            link.Flush();
        }
    }

    private void Cancel(RemoteAttempt attempt)
    {
        NodeLink? link = _links.GetValueOrDefault(attempt.Node);
        link?.Flush();
        if (attempt.Token is { } token && Close(token, out _))
        {
            link?.Cancel(token);
        }

        if (attempt.IsRead)
        {
            attempt.End(PendingRead.Cancelled);
        }
    }

    private void Take(AnswerBatch batch)
    {
        if (batch.TryRead(_answers))
        {
            _answers.ForEach(Take);
        }
        else if (_badFrames.MayWrite(Now, out long suppressed))
        {
            // Its requests end in silence, and are repeated.
            LogLines.BadFrame(Context.GetLogger(), "a member", "a batch of answers is malformed", suppressed);
        }

        _answers.Clear();
    }

    private void Take(BatchedAnswer answer)
    {
        switch (answer.Answer)
        {
            case BatchRefused refused:
                Refuse(answer.Token, refused);
                break;
            case BatchNotice.Running when _open.GetValueOrDefault(answer.Token) is { IsUnwanted: false } running:
                running.OnRunning(Now);
                break;
            case BatchNotice.AnswerWaits when _open.TryGetValue(answer.Token, out RemoteAttempt? waiting):
                waiting.Transfers = _links.GetValueOrDefault(waiting.Node)?.Transfers;
                break;
            case BatchNotice.FragmentReceived:
                LinkWith(answer.Token)?.Transfers.OnAcknowledged(Now);
                break;
            case AnswerFragment fragment when LinkWith(answer.Token) is { } link:
                Take(fragment, link);
                break;
            case ProposalAnswer or ReadAnswer when Close(answer.Token, out RemoteAttempt? attempt):
                attempt.End(answer.Answer);
                break;
        }
    }

    private NodeLink? LinkWith(long id) => _links.Values.FirstOrDefault(link => link.Id == id);

    private void Take(AnswerFragment fragment, NodeLink link)
    {
        object? answer = null;
        RemoteAttempt? attempt = _open.GetValueOrDefault(fragment.Token);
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
            Take(new BatchedAnswer(fragment.Token, answer));
        }
    }

    private void Refuse(long first, BatchRefused refused)
    {
        foreach (long token in _open.Keys)
        {
            if (token >= first && token - first < refused.Count && Close(token, out RemoteAttempt? attempt))
            {
                // Nobody acknowledges a fragment that is refused.
                attempt.Transfers?.Reset();
                attempt.End(attempt.IsRead
                    ? new ReadFailed(refused.Reason, NodeId.None, CanRetry: false)
                    : new ProposalRefused(RefusalCode.Invalid, refused.Reason));
            }
        }
    }

    private void EndOverdue()
    {
        TimeSpan now = Now;
        _unsent.FindAll(attempt => attempt.Deadline <= now).ForEach(static attempt => attempt.End(null));
        _unsent.RemoveAll(attempt => attempt.Deadline <= now);
        Array.ForEach([.. _open.Values.Where(attempt => attempt.Deadline <= now)], attempt => OnDeadline(attempt, now));
        _scanAt = TimeSpan.MaxValue;
        ScanAt(_open.Values.Concat(_unsent).Select(static attempt => attempt.Deadline).DefaultIfEmpty(TimeSpan.MaxValue).Min(), now);
    }

    private void OnDeadline(RemoteAttempt attempt, TimeSpan now)
    {
        const string TooSlow = "the time was up while it was being transferred. It needs a longer timeout, a faster link or less data";
        TimeSpan silentAt = attempt.Transfers?.ProgressAt + attempt.Limit ?? now;
        attempt.Deadline = now + attempt.Limit;
        if (attempt.IsUnwanted)
        {
            Cancel(attempt);
        }
        else if (attempt.IsOverdue)
        {
            return;
        }
        else if (silentAt > now && attempt.CallDeadline > now)
        {
            attempt.Deadline = silentAt < attempt.CallDeadline ? silentAt : attempt.CallDeadline;
        }
        else
        {
            // A member answers when its time is up, so the recipient may be gone.
            _links.GetValueOrDefault(attempt.Node)?.Probe.AskIfDue(now);
            attempt.Transfers?.StopSending(attempt.Token!.Value);
            attempt.IsOverdue = true;
            attempt.End(silentAt <= now ? null
                : attempt.IsRead ? new ReadFailed(TooSlow, NodeId.None, CanRetry: true)
                : new OutcomeUnknown(TooSlow));
        }
    }

    private void ScanAt(TimeSpan due, TimeSpan now)
    {
        if (due < _scanAt)
        {
            _scanAt = due;
            Timers.StartSingleTimer(Scan, Scan, due - now > MinScanInterval ? due - now : MinScanInterval);
        }
    }

    private sealed class Intake(IActorRef links) : IExtension
    {
        public Gathered<RemoteAttempt> Attempts { get; } = new(links);
    }

    private sealed class IntakeProvider : ExtensionIdProvider<Intake>
    {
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
