using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Election;

/// <summary>
/// Runs the protocol's timers and the vote round for one member. It tells the node when a timer elapses, and repeats a vote request to each
/// peer until that peer answers. Its state is in an <see cref="ElectionState"/>, which survives a restart of this actor; the node keeps no
/// copy.
/// </summary>
internal sealed class ElectionActor(
    ElectionState state, StreamSettings settings, RaftClock clock, Func<FrozenDictionary<NodeId, IActorRef>> channels)
    : UntypedActor, IWithTimers
{
    /// <summary>The key of the timer that repeats vote requests.</summary>
    private static readonly object RetryKey = new();

    /// <summary>The message of the retry timer: the vote request is due again for the peers that have not answered.</summary>
    private static readonly object RetryTick = new();

    /// <summary>
    /// The actor that sends messages to each peer (its channel), through which vote requests go. Replaced by each
    /// <see cref="ChannelsChanged"/>.
    /// </summary>
    private FrozenDictionary<NodeId, IActorRef> _channels = channels();

    /// <summary>
    /// The current pause between repetitions of a vote request. It doubles with each repetition, up to <c>election-timeout-max</c>, and any
    /// answer resets it.
    /// </summary>
    private TimeSpan _retryInterval = settings.VoteRetryInterval;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => clock.Now;

    /// <summary>
    /// The props of an election actor. The state is created outside of the factory, so that a restarted actor gets the same one.
    /// </summary>
    /// <param name="settings">The stream's settings.</param>
    /// <param name="clock">The scheduler's clock.</param>
    /// <param name="channels">
    /// Returns the channels to the peers at each start of the actor. Changes come as <see cref="ChannelsChanged"/>.
    /// </param>
    public static Props Props(StreamSettings settings, RaftClock clock, Func<FrozenDictionary<NodeId, IActorRef>> channels)
    {
        ElectionState state = new();
        return ActorProps.Of(() => new ElectionActor(state, settings, clock, channels)).WithDispatcher(HoconNames.Consensus);
    }

    /// <summary>
    /// After a restart, schedules the running timers again for their remaining time, and resumes the vote round. A restart loses only the
    /// scheduled ticks. At the first start there is nothing to do.
    /// </summary>
    protected override void PreStart()
    {
        foreach (ProtocolTimer timer in state.Timers)
        {
            if (timer.Deadline is { } deadline)
            {
                Timers.StartSingleTimer(timer.Timer, timer, TimeSpan.FromTicks(Math.Max(1, (deadline - Now).Ticks)));
            }
        }

        if (state.Round is not null)
        {
            StartRequestingVotes();
        }
    }

    /// <summary>
    /// Carries out the core's effects on timers and vote rounds, which the node passes on, and handles this actor's own ticks and the
    /// node's reports of votes and channels.
    /// </summary>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Effect.StartTimer start:
                StartTimer(start);
                break;
            case ProtocolTimer tick:
                OnTimerElapsed(tick);
                break;
            case Effect.StopTimer stop:
                state.Timers[(int)stop.Timer].Deadline = null;
                Timers.Cancel(stop.Timer);
                break;
            case Effect.BeginVoteRound round:
                state.Round = round;
                state.Unanswered.Clear();
                state.Unanswered.UnionWith(round.Peers);
                StartRequestingVotes();
                break;
            case VoteAnswered answered:
                OnVoteAnswered(answered);
                break;
            case ChannelsChanged changed:
                _channels = changed.Channels;
                break;
            case Effect.EndVoteRound:
                state.Round = null;
                state.Unanswered.Clear();
                Timers.Cancel(RetryKey);
                break;
            case var _ when ReferenceEquals(message, RetryTick):
                RequestVotes();
                ScheduleRetry(_retryInterval * 2);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Stops asking a peer for its vote, if the core has counted its answer and that belongs to the current round. Any answer resets the
    /// retry interval, because it shows that the peer responds.
    /// </summary>
    private void OnVoteAnswered(VoteAnswered answered)
    {
        _retryInterval = settings.VoteRetryInterval;
        if (!answered.IsCounted || state.Round is not { } round)
        {
            return;
        }

        if (answered.RequestTerm == round.Request.Term && answered.PreVote == round.Request.PreVote)
        {
            state.Unanswered.Remove(answered.From);
        }
    }

    /// <summary>
    /// Starts or restarts one of the protocol's timers, such as the election timeout. The state keeps its deadline, for a restart of this
    /// actor, and its generation: the number by which the core tells this start's tick from an outdated one.
    /// </summary>
    private void StartTimer(Effect.StartTimer start)
    {
        ProtocolTimer timer = state.Timers[(int)start.Timer];
        timer.Deadline = Now + start.After;
        timer.Generation = start.Generation;
        Timers.StartSingleTimer(timer.Timer, timer, start.After);
    }

    /// <summary>
    /// Tells the node that a timer has elapsed, unless it was stopped meanwhile. The message names the timer's generation, by which the
    /// core recognizes an outdated tick.
    /// </summary>
    private void OnTimerElapsed(ProtocolTimer timer)
    {
        if (timer.Deadline is { } deadline)
        {
            timer.Deadline = null;
            Context.Parent.Tell(new TimerTick(new RaftInput.TimerElapsed(timer.Timer, timer.Generation), deadline));
        }
    }

    /// <summary>Sends the round's vote request to the peers that have not answered, and schedules its repetition.</summary>
    private void StartRequestingVotes()
    {
        RequestVotes();
        ScheduleRetry(_retryInterval);
    }

    /// <summary>
    /// Schedules the next repetition of the vote request after <paramref name="wait"/>, but at most <c>election-timeout-max</c>, and keeps
    /// that as the current interval. The backoff carries over from round to round until somebody answers, because the peers may be
    /// overloaded.
    /// </summary>
    private void ScheduleRetry(TimeSpan wait)
    {
        _retryInterval = wait < settings.ElectionTimeoutMax ? wait : settings.ElectionTimeoutMax;
        Timers.StartSingleTimer(RetryKey, RetryTick, _retryInterval);
    }

    /// <summary>
    /// Sends the current round's vote or pre-vote request to each peer that has not answered it. Does nothing between rounds.
    /// </summary>
    private void RequestVotes()
    {
        if (state.Round is not { } round)
        {
            return;
        }

        foreach (NodeId peer in state.Unanswered)
        {
            if (_channels.TryGetValue(peer, out IActorRef? channel))
            {
                channel.Tell(round.Request);
            }
        }
    }
}
