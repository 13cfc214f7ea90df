using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.Timing;
using RaftActors.Internal.Wire;
using RaftActors.Remoting;

namespace RaftActors.Internal.Sessions;

/// <summary>
/// One for each actor system whose clients talk to other nodes. All requests that wait for the same node leave in one
/// <see cref="RequestBatch"/>, whatever their stream and client. It matches the answers, and reports silence; it never repeats anything.
/// </summary>
/// <remarks>
/// A node shows that it reads batches by having their recipient: every release answers Akka's <see cref="Identify"/>, where an unknown
/// message would be logged as an error. Until then, and again after each change of the connection, commands travel alone. Queries wait
/// for the answer, because only in a batch can they run for longer than one attempt, or be cancelled.
/// </remarks>
internal sealed class ClientLinks : UntypedActor, IWithTimers
{
    private static readonly object Scan = new();
    private static readonly TimeSpan MinScanInterval = TimeSpan.FromMilliseconds(20);

    // A node's port opens before its extension is there, so a "no" is not final. An older release is asked less and less often.
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Address, Link> _links = [];
    private readonly Dictionary<long, (RemoteAttempt Attempt, TimeSpan Deadline)> _open = [];
    private readonly List<(RemoteAttempt Attempt, TimeSpan Deadline)> _unsent = [];
    private readonly List<BatchedAnswer> _answers = [];
    private readonly RateLimitedLog _badFrames = new(TimeSpan.FromSeconds(10));

    // Tokens and questions. The answers to an earlier incarnation must match none.
    private long _next = Random.Shared.NextInt64(long.MaxValue / 2);
    private TimeSpan _scanAt = TimeSpan.MaxValue;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    /// <summary>Where the clients of an actor system put their attempts.</summary>
    public static Gathered<RemoteAttempt> Of(ActorSystem system) => system.WithExtension<Intake, IntakeProvider>().Attempts;

    protected override void PreStart() => RemotingEvents.Subscribe(Context.System, Self);

    protected override void PostStop()
    {
        foreach ((RemoteAttempt attempt, _) in _open.Values.Concat(_unsent))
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
                _links.Values.FirstOrDefault(link => link.Question == question)?.ReadsBatches = identity.Subject is not null;
                if (_links.FirstOrDefault(link => link.Value.QueryQuestion == question) is ({ } asked, { } answered))
                {
                    answered.LearnAboutQueries(identity.Subject is not null, Now);
                    SendUnsent(asked);
                }

                break;
            case RemotingLifecycleEvent change when RemotingEvents.AddressOf(change) is { } node:
                // Another release may be there now.
                _links.Remove(node);
                if (change is AssociatedEvent)
                {
                    SendUnsent(node);
                }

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
            Send(attempt, now + attempt.Limit, now);
        }

        Flush();
    }

    private void Send(RemoteAttempt attempt, TimeSpan deadline, TimeSpan now)
    {
        if (attempt.IsUnwanted)
        {
            Cancel(attempt);
            return;
        }

        Link link = CollectionsMarshal.GetValueRefOrAddDefault(_links, attempt.Node, out _) ??= new Link(this, attempt.Node);
        if (attempt.IsRead && link.AsksAboutQueries(now))
        {
            _unsent.Add((attempt, deadline));
            ScanAt(deadline, now);
        }
        else if (link.ReadsBatches)
        {
            link.Add(attempt, now + attempt.Limit);
            ScanAt(now + attempt.Limit, now);
        }
        else
        {
            link.AskIfDue(now);
            attempt.SendAlone();
        }
    }

    private void SendUnsent(Address node)
    {
        List<(RemoteAttempt Attempt, TimeSpan Deadline)> due = _unsent.FindAll(q => q.Attempt.Node == node && !q.Attempt.IsReplaced);
        _unsent.RemoveAll(query => query.Attempt.Node == node);
        due.ForEach(query => Send(query.Attempt, query.Deadline, Now));
        Flush();
    }

    private void Flush()
    {
        foreach (Link link in _links.Values)
        {
            link.Flush();
        }
    }

    private void Cancel(RemoteAttempt query)
    {
        Link? link = _links.GetValueOrDefault(query.Node);
        link?.Flush();
        if (query.Token is { } token && _open.Remove(token))
        {
            link?.Cancel(token, query.Request);
        }

        query.End(PendingRead.Cancelled);
    }

    private void Take(AnswerBatch batch)
    {
        if (batch.TryRead(_answers))
        {
            foreach ((long token, object answer) in _answers)
            {
                if (answer is BatchRefused refused)
                {
                    Refuse(token, refused);
                }
                else if (answer is QueryRunning)
                {
                    OnRunning(token);
                }
                else if (_open.Remove(token, out (RemoteAttempt Attempt, TimeSpan) open))
                {
                    open.Attempt.End(answer);
                }
            }
        }
        else if (_badFrames.MayWrite(Now, out long suppressed))
        {
            // Its requests end in silence, and are repeated.
            LogLines.BadFrame(Context.GetLogger(), "a member", "a batch of answers is malformed", suppressed);
        }

        _answers.Clear();
    }

    private void OnRunning(long token)
    {
        if (_open.GetValueOrDefault(token).Attempt is { IsUnwanted: false } query)
        {
            _open[token] = (query, query.OnRunning(Now));
        }
    }

    private void Refuse(long first, BatchRefused refused)
    {
        foreach ((long token, (RemoteAttempt attempt, _)) in _open)
        {
            if (token >= first && token - first < refused.Count)
            {
                _open.Remove(token);
                attempt.End(attempt.IsRead
                    ? new ReadFailed(refused.Reason, NodeId.None, CanRetry: false)
                    : new ProposalRefused(RefusalCode.Invalid, refused.Reason));
            }
        }
    }

    private void EndOverdue()
    {
        TimeSpan now = Now;
        _unsent.FindAll(query => query.Deadline <= now).ForEach(static query => query.Attempt.End(null));
        _unsent.RemoveAll(query => query.Deadline <= now);
        foreach ((long token, (RemoteAttempt attempt, _)) in _open.Where(open => open.Value.Deadline <= now).ToArray())
        {
            if (attempt.IsUnwanted)
            {
                Cancel(attempt);
                continue;
            }

            // A member answers when its time is up, so the recipient may be gone.
            _links.GetValueOrDefault(attempt.Node)?.AskIfDue(now);
            _open.Remove(token);
            if (attempt.IsRead)
            {
                attempt.IsOverdue = true;
                _open.Add(token, (attempt, now + attempt.Limit));
            }

            attempt.End(null);
        }

        _scanAt = TimeSpan.MaxValue;
        ScanAt(_open.Values.Concat(_unsent).Select(static open => open.Deadline).DefaultIfEmpty(TimeSpan.MaxValue).Min(), now);
    }

    private void ScanAt(TimeSpan due, TimeSpan now)
    {
        if (due < _scanAt)
        {
            _scanAt = due;
            Timers.StartSingleTimer(Scan, Scan, due - now > MinScanInterval ? due - now : MinScanInterval);
        }
    }

    /// <summary>What is known about one node since its connection last changed.</summary>
    private sealed class Link
    {
        private readonly ClientLinks _owner;
        private readonly ActorSelection _gateway;
        private readonly ActorSelection _longQueries;
        private readonly FramePacker<(RemoteAttempt Attempt, TimeSpan Deadline)> _frame;
        private readonly List<BatchedRequest> _requests = [];
        private TimeSpan _retry = FirstRetry;
        private TimeSpan _askAt = TimeSpan.MinValue;
        private TimeSpan _askAboutQueriesAt = TimeSpan.MinValue;
        private bool? _runsLongQueries;

        public Link(ClientLinks owner, Address node)
        {
            (_owner, Question, QueryQuestion) = (owner, owner._next++, owner._next++);
            _longQueries = Context.ActorSelection($"{node}/user/raft/{RequestBatch.LongQueries}");
            _gateway = Context.ActorSelection($"{node}/user/raft/{RequestBatch.Recipient}");
            _frame = new(FramePacker.RoomIn(Context.System) - RequestBatch.HeaderSize, Send);
        }

        public long Question { get; }

        public long QueryQuestion { get; }

        public bool ReadsBatches { get; set; }

        /// <summary>True while a query has to wait for the node to say whether it runs long ones.</summary>
        public bool AsksAboutQueries(TimeSpan now)
        {
            if (_runsLongQueries != true && now >= _askAboutQueriesAt)
            {
                (_runsLongQueries, _askAboutQueriesAt) = (null, now + FirstRetry);
                AskIfDue(now);
                _longQueries.Tell(new Identify(QueryQuestion), _owner.Self);
            }

            return _runsLongQueries is null;
        }

        public void LearnAboutQueries(bool runsLongOnes, TimeSpan now)
        {
            // Only the "no" of a node that reads batches certainly comes from an older release.
            (_runsLongQueries, _askAboutQueriesAt) = (runsLongOnes, now + (ReadsBatches ? LongestRetry : FirstRetry));
            ReadsBatches |= runsLongOnes;
        }

        public void Cancel(long token, in BatchedRequest query)
        {
            if (_runsLongQueries == true)
            {
                _gateway.Tell(RequestBatch.Of(token, [new(BatchedKind.Cancel, query.Stream, query.Timeout, default)]), _owner.Self);
            }
        }

        public void AskIfDue(TimeSpan now)
        {
            if (now >= _askAt)
            {
                _gateway.Tell(new Identify(Question), _owner.Self);
                (_askAt, _retry) = (now + _retry, Backoff.Doubled(_retry, LongestRetry));
            }
        }

        public void Add(RemoteAttempt attempt, TimeSpan deadline) => _frame.Add((attempt, deadline), RequestBatch.SizeOf(attempt.Request));

        public void Flush() => _frame.Flush();

        private void Send(List<(RemoteAttempt Attempt, TimeSpan Deadline)> attempts)
        {
            long first = _owner._next;
            foreach ((RemoteAttempt Attempt, TimeSpan Deadline) open in attempts)
            {
                open.Attempt.Token = _owner._next;
                _owner._open.Add(_owner._next++, open);
                _requests.Add(_runsLongQueries == true ? open.Attempt.Request : open.Attempt.Request with { RunTimeout = TimeSpan.Zero });
            }

            _gateway.Tell(RequestBatch.Of(first, CollectionsMarshal.AsSpan(_requests)), _owner.Self);
            _requests.Clear();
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
                Props props = ActorProps.Of(() => new ClientLinks()).WithDispatcher(NodeEnvironment.Consensus);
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
