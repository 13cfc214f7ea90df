using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members;

namespace RaftActors.Tests.Support;

/// <summary>
/// Stands in for the node's actor: member 1 with a real core, a disk that confirms at once unless it is held, and a clock that stands
/// still.
/// </summary>
internal sealed class BareNode : INode
{
    private readonly Queue<RaftInput> _inputs = new();
    private JournalMark _written;
    private bool _isStepping;

    public BareNode(int members, string settings = "")
    {
        StreamDefinition definition = new()
        {
            Id = new StreamId(1),
            NodeId = new NodeId(1),
            Members = [.. Enumerable.Range(1, members).Select(i => new Member(new NodeId((uint)i), MemberKind.Voter, $"host-{i}:1"))],
            StateMachine = () => new RecordingStateMachine(),
        };
        Config config = ConfigurationFactory.ParseString($"raft-actors.stream-defaults {{ {settings} }}");
        RaftSettings all = new(config.WithFallback(RaftSettings.Reference()));
        Link = new StreamLink(definition, all.StreamDefaults);
        RaftOptions options = all.StreamDefaults.ToOptions(Link.Self, definition.InitialMembership, seed: 1) with { Incarnation = 1 };
        Founding founding = new(Link.Self, definition.InitialMembership, IsExact: true, Joins: false);
        Core = new RaftCore(options, [new IncarnationTaken(1) { Founding = founding }]);
    }

    public StreamLink Link { get; }

    public RaftCore Core { get; }

    public TimeSpan Now { get; set; } = TimeSpan.FromSeconds(1);

    public ITimerScheduler Timers => throw new InvalidOperationException("Nothing here has timers.");

    public ILoggingAdapter Log => NoLogger.Instance;

    public bool IsEnding => false;

    /// <summary>Carries out what the core wants, but for writes.</summary>
    public Action<Effect> OnEffect { get; set; } = static _ => { };

    /// <summary>The disk confirms nothing until this is false again.</summary>
    public bool HoldsDisk { get; set; }

    public List<RaftInput> Inputs { get; } = [];

    /// <summary>This member, the only one, leads.</summary>
    public void Lead()
    {
        Step(new RaftInput.Start());
        Step(new RaftInput.Campaign());
        Xunit.Assert.Equal(Role.Leader, Core.Role);
    }

    /// <summary>Another member leads.</summary>
    public void Follow(uint leader, long term = 1)
    {
        Introduction introduction = new(Term.Zero, 0, Asks: false, []) { Membership = Core.Membership, Founding = Core.Founding };
        AppendEntries heartbeat = new(new Term(term), 1, EntryId.Zero, LogIndex.Zero, []);
        foreach (PeerMessage message in (PeerMessage[])[introduction, heartbeat])
        {
            Step(new RaftInput.Received(new NodeId(leader), message) { Identity = Core.Identity });
        }

        Xunit.Assert.Equal(new NodeId(leader), Core.Leader);
    }

    public void ReleaseDisk()
    {
        HoldsDisk = false;
        Step(new RaftInput.Durable(_written));
    }

    public void Step(RaftInput input)
    {
        _inputs.Enqueue(input);
        if (_isStepping)
        {
            return;
        }

        _isStepping = true;
        while (_inputs.TryDequeue(out RaftInput? next))
        {
            Inputs.Add(next);
            foreach (Effect effect in Core.Step(Now, next).ToArray())
            {
                if (effect is Effect.Persist persist)
                {
                    _written = persist.Mark;
                    if (!HoldsDisk)
                    {
                        _inputs.Enqueue(new RaftInput.Durable(persist.Mark));
                    }
                }
                else
                {
                    OnEffect(effect);
                }
            }
        }

        _isStepping = false;
    }

    public void Publish(object streamEvent)
    {
    }

    public void Fail(string reason, Exception? cause, bool isOfState = false) => throw new InvalidOperationException(reason, cause);

    public void Restart(string reason) => throw new InvalidOperationException(reason);
}
