using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Election;

/// <summary>
/// Owns the protocol's timers and the vote round: it tells the node when a timer elapses, and asks each peer for its vote until it answers.
/// The node keeps no copy. What this actor knows is in an <see cref="ElectionState"/> that outlives a restart.
/// </summary>
internal sealed class ElectionActor(ElectionState state, StreamSettings settings, RaftClock clock, Func<FrozenDictionary<NodeId, IActorRef>> channels)
    : UntypedActor, IWithTimers
{
    private static readonly object RetryKey = new();
    private static readonly object RetryTick = new();

    private FrozenDictionary<NodeId, IActorRef> _channels = channels();
    private TimeSpan _retryAfter = settings.VoteRetryInterval;

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => clock.Now;

    /// <param name="settings">Of the stream.</param>
    /// <param name="clock">The scheduler's clock.</param>
    /// <param name="channels">The ways to the peers, asked for at each start of the actor. Changes come as <see cref="ChannelsChanged"/>.</param>
    public static Props Props(StreamSettings settings, RaftClock clock, Func<FrozenDictionary<NodeId, IActorRef>> channels)
    {
        ElectionState state = new();
        return ActorProps.Of(() => new ElectionActor(state, settings, clock, channels)).WithDispatcher(HoconNames.Consensus);
    }

    protected override void PreStart()
    {
        // At the first start there is nothing. A restart has lost the scheduled ticks only.
        foreach (ProtocolTimer timer in state.Timers)
        {
            if (timer.Deadline is { } deadline)
            {
                Timers.StartSingleTimer(timer.Timer, timer, TimeSpan.FromTicks(Math.Max(1, (deadline - Now).Ticks)));
            }
        }

        if (state.Round is not null)
        {
            AskUntilAnswered();
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Effect.StartTimer start:
                Start(start);
                break;
            case ProtocolTimer tick:
                Tick(tick);
                break;
            case Effect.StopTimer stop:
                state.Timers[(int)stop.Timer].Deadline = null;
                Timers.Cancel(stop.Timer);
                break;
            case Effect.BeginVoteRound round:
                state.Round = round;
                state.Silent.Clear();
                state.Silent.UnionWith(round.Peers);
                AskUntilAnswered();
                break;
            case VoteAnswered answered:
                _retryAfter = settings.VoteRetryInterval;
                if (answered.IsCounted && state.Round is { } current
                    && answered.RequestTerm == current.Request.Term && answered.PreVote == current.Request.PreVote)
                {
                    state.Silent.Remove(answered.From);
                }

                break;
            case ChannelsChanged changed:
                _channels = changed.Channels;
                break;
            case Effect.EndVoteRound:
                state.Round = null;
                state.Silent.Clear();
                Timers.Cancel(RetryKey);
                break;
            case var _ when ReferenceEquals(message, RetryTick):
                Ask();
                AskAgainAfter(_retryAfter * 2);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Start(Effect.StartTimer start)
    {
        ProtocolTimer timer = state.Timers[(int)start.Timer];
        timer.Deadline = Now + start.After;
        timer.Generation = start.Generation;
        Timers.StartSingleTimer(timer.Timer, timer, start.After);
    }

    private void Tick(ProtocolTimer timer)
    {
        if (timer.Deadline is { } deadline)
        {
            timer.Deadline = null;
            Context.Parent.Tell(new TimerTick(new RaftInput.TimerElapsed(timer.Timer, timer.Generation), deadline));
        }
    }

    private void AskUntilAnswered()
    {
        Ask();
        AskAgainAfter(_retryAfter);
    }

    /// <summary>Less and less often until somebody answers, over all rounds: the others may have more to do than they can.</summary>
    private void AskAgainAfter(TimeSpan wait)
    {
        _retryAfter = wait < settings.ElectionTimeoutMax ? wait : settings.ElectionTimeoutMax;
        Timers.StartSingleTimer(RetryKey, RetryTick, _retryAfter);
    }

    private void Ask()
    {
        if (state.Round is not { } round)
        {
            return;
        }

        foreach (NodeId peer in state.Silent)
        {
            if (_channels.TryGetValue(peer, out IActorRef? channel))
            {
                channel.Tell(round.Request);
            }
        }
    }
}
