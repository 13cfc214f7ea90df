using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using RaftActors.Tests.Support;
using Xunit;

namespace RaftActors.Tests.Members.Node.Writes;

/// <summary>The way of proposals through a node, without actors: from their arrival into the log, to another leader, or aside.</summary>
[Trait("Tier", "Quick")]
public sealed class ProposalsSpec : IChannelHost
{
    private readonly Dictionary<NodeId, Mailbox> _peers = [];
    private readonly List<ApplyRun> _given = [];
    private readonly OpenProposals _open = new();
    private BareNode _node = null!;
    private Applying _applying = null!;
    private MemberChannels _channels = null!;
    private Proposals _proposals = null!;

    [Fact]
    public void What_arrives_together_is_one_batch_and_open_until_it_is_applied()
    {
        Make(members: 1);
        _node.Lead();
        int before = _node.Inputs.Count;
        LocalProposal[] both = [Propose(), Propose()];
        _proposals.Flush();
        Assert.Single(_node.Inputs.Skip(before).OfType<RaftInput.Propose>());

        ApplyRun run = Assert.Single(_given, r => r.Waiters is not null);
        Assert.Equal(both, run.Waiters!);
        Assert.False(_open.IsEmpty);
        Assert.All(both, p => p.Commit(run.From, run.Batch.Term));
        _applying.OnApplied(run.To);
        Assert.True(_open.IsEmpty);
    }

    [Fact]
    public void Batch_must_have_one_expected_term_and_bounded_size()
    {
        Make(members: 1, "max-batch-entries = 2");
        _node.Lead();
        ProposeOptions expecting = new() { ExpectedTerm = _node.Core.Term };
        Assert.False(_proposals.Take(New()));
        Assert.True(_proposals.Take(New(new ProposeOptions { ExpectedTerm = new Term(_node.Core.Term.Value + 1) })));

        // Naming the current term is the same as naming none.
        _proposals.Take(New(expecting));
        _proposals.Take(New());
        _proposals.Take(New(expecting));
        _proposals.Flush();
        IEnumerable<ApplyRun> runs = _given;
        Assert.Equal([1, 2, 1], runs.Where(r => r.Waiters is not null).Select(r => r.Waiters!.Length));
    }

    [Fact]
    public async Task Proposal_for_another_term_must_be_refused_with_certainty()
    {
        Make(members: 1);
        _node.Lead();
        LocalProposal proposal = Propose(new ProposeOptions { ExpectedTerm = new Term(77) });
        _proposals.Flush();
        Assert.Equal(RefusalCode.TermChanged, Assert.IsType<ProposalRefused>(await proposal.Task).Code);
    }

    [Fact]
    public void Without_a_leader_it_waits_and_goes_to_the_one_that_is_found()
    {
        Make(members: 3);
        _node.Step(new RaftInput.Start());
        LocalProposal proposal = Propose();
        _proposals.Flush();
        Assert.Equal(1, _open.Leaderless);

        _node.Follow(leader: 2);
        _open.RetryLeaderless();
        _proposals.Flush();
        Assert.Equal((0, 1), (_open.Leaderless, _open.Forwarded.Count));
        ForwardedProposal sent = Assert.Single(Assert.Single(_peers[new NodeId(2)].Messages.OfType<ForwardToPeer>()).Proposals);

        // It does not lead any more, so no log has it.
        _proposals.OnForwardedAnswers(new ForwardedAnswers(new NodeId(2), [(sent.Token, new NotLeader(NodeId.None, null))]));
        Assert.Equal((1, 0), (_open.Leaderless, _open.Forwarded.Count));
        Assert.False(proposal.IsAnswered);
        Assert.Equal(ProposalPhase.Waiting, proposal.State.Phase);
    }

    [Fact]
    public async Task Leader_that_is_not_heard_of_must_be_asked_and_then_the_outcome_is_unknown()
    {
        Make(members: 3);
        _node.Step(new RaftInput.Start());
        _node.Follow(leader: 2);
        LocalProposal proposal = Propose();
        _proposals.Flush();
        for (int i = 0; i < 8; i++)
        {
            _node.Now += _node.Link.Settings.ElectionTimeoutMax / 4;
            _proposals.Sweep();
        }

        Assert.NotEmpty(_peers[new NodeId(2)].Messages.OfType<AskAboutForwarded>());
        Assert.IsType<OutcomeUnknown>(await proposal.Task);
        Assert.True(_open.IsEmpty);
    }

    [Fact]
    public async Task Stop_must_propose_what_has_arrived_and_refuse_what_waits_for_a_leader()
    {
        Make(members: 3);
        _node.Step(new RaftInput.Start());
        LocalProposal proposal = Propose();
        _proposals.Flush();
        _proposals.Stop();
        Assert.Equal(RefusalCode.Stopping, Assert.IsType<ProposalRefused>(await proposal.Task).Code);
        Assert.True(_proposals.IsStopping);
    }

    [Fact]
    public async Task Leader_whose_state_machine_has_failed_must_take_nothing()
    {
        Make(members: 1);
        _node.Lead();
        _applying.OnFailed(new ApplyFailed("broken", new InvalidOperationException(), LogIndex.Zero));
        LocalProposal proposal = Propose();
        _proposals.Flush();
        Assert.Equal(RefusalCode.StateMachineFailed, Assert.IsType<ProposalRefused>(await proposal.Task).Code);
    }

    [Fact]
    public void Late_report_of_a_closed_channel_must_not_make_its_peer_unreachable()
    {
        Make(members: 3);
        PeerReachability lost = new(new NodeId(2), Reachable: false);

        Assert.False(_channels.OnReachability(lost, new Mailbox("closed-replicator")));
        Assert.True(_channels.IsReachable(lost.Peer));

        Assert.True(_channels.OnReachability(lost, _peers[lost.Peer]));
        Assert.False(_channels.IsReachable(lost.Peer));
    }

    IActorRef IChannelHost.StartChannel(Member peer, string name) => _peers[peer.Id] = new Mailbox(name);

    void IChannelHost.StopChannel(IActorRef channel)
    {
    }

    void IChannelHost.OnChannelsChanged(FrozenDictionary<NodeId, IActorRef> channels)
    {
    }

    private void Make(int members, string settings = "")
    {
        _node = new BareNode(members, settings);
        _channels = new MemberChannels(_node, this, new NoTransport());
        _channels.OpenDefined();
        _applying = new Applying(_node.Link.Settings.ApplyWindowEntries, _open);
        ForwardedProposals forwarded = new(_node, _open, _channels, firstToken: 1);
        EntryTraces traces = new(_channels);
        _proposals = new Proposals(_node, _open, _applying, _channels, forwarded, new SessionTime(_node), traces, isWatched: false);
        _node.OnEffect = effect =>
        {
            switch (effect)
            {
                case Effect.ProposalAccepted accepted:
                    _proposals.OnAccepted(accepted);
                    break;
                case Effect.ProposalRefused refused:
                    _proposals.OnRefused(refused);
                    break;
                case Effect.Commit commit:
                    _proposals.OnCommit();
                    _applying.Add(commit);
                    _given.AddRange(_applying.TakeNext()?.Runs ?? []);
                    break;
            }
        };
    }

    private LocalProposal Propose(ProposeOptions? options = null)
    {
        LocalProposal proposal = New(options);
        _proposals.Take(proposal);
        return proposal;
    }

    private LocalProposal New(ProposeOptions? options = null) =>
        new(new byte[1], options ?? ProposeOptions.Default) { Deadline = _node.Now + TimeSpan.FromMinutes(10) };

    private sealed class NoTransport : IPeerTransport
    {
        public int MaxFrameBytes => 0;

        public void Start(IActorRef receiver)
        {
        }

        public string? WhyNot(string address) => null;

        public IPeerConnection Connect(string address) => throw new NotSupportedException();
    }
}
