using Akka.Actor;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>Members with a <see cref="Register"/>, and a client that remembers what it was told.</summary>
internal sealed class RegisterCluster : IDisposable
{
    private const string Settings = """
        snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0, snapshot-reserved-for-peers = 0, snapshot-block-bytes = 1KiB
        snapshot-retry-interval = 100ms, election-timeout-min = 400ms, election-timeout-max = 800ms, client-timeout = 1s
        state-check-interval = 1s
        """;

    private readonly Dictionary<NodeId, StoreDisk> _disks;
    private readonly List<Sent> _sent = [];
    private readonly ulong _session;
    private ulong _serial;

    public RegisterCluster(ulong seed, int members = 3, bool hasThreads = false, bool isInMemory = false)
    {
        IsInMemory = isInMemory;
        _disks = Enumerable.Range(1, members).ToDictionary(n => new NodeId((uint)n), _ => new StoreDisk { HasThreads = hasThreads });
        Cluster = Clusters.Start(
            seed,
            member => IsInMemory ? new RegisterInMemory() : isInMemory ? new MovedRegister(_disks[member]) : new Register(_disks[member]),
            Settings,
            members);
        Cluster.UntilAll(status => status.EffectiveVersion == (isInMemory ? 0 : 1));
        _session = SessionGrant.Of(Cluster.Wait(Cluster.Begin<ProposalAnswer>(
            Cluster.Serving(), "open", s => s.Ref.Ask<ProposalAnswer>(new OpenSession(null)), why => new OutcomeUnknown(why))))!.SessionId;
    }

    public LocalCluster Cluster { get; }

    /// <summary>Once this is false, a member that starts has the build that moves the state to disk.</summary>
    public bool IsInMemory { get; set; }

    public StoreDisk DiskOf(NodeId member) => _disks[member];

    /// <summary>Proposes a command of each kind: in a session, with a key and a timer, rejected, and plain.</summary>
    public void BeginWrites(NodeId through)
    {
        long number = _sent.Count + 1;
        Send(number, new Enter(number), new ProposeOptions { Session = new SessionSerial(_session, ++_serial) });
        Send(number + 1, new IdempotentCommand($"{number + 1}", new EnterTwice(number + 1)));
        Send(0, new Enter(0));
        Send(number + 3, new Enter(number + 3));

        void Send(long entered, object command, ProposeOptions? options = null) =>
            _sent.Add(new(entered, command, options, Cluster.BeginPropose(through, Cluster.Encode(through, command), options)));
    }

    /// <summary>Returns while the timer is still pending.</summary>
    public void Write()
    {
        BeginWrites(Cluster.Serving());
        Cluster.RunUntil(() => _sent.TrueForAll(sent => sent.Call.IsCompleted));
        Cluster.Pass(0.02);
    }

    public void Compact(params IEnumerable<NodeId> members) =>
        Assert.All(members, member => Assert.IsType<SnapshotCompleted>(Cluster.TakeSnapshot(member)));

    /// <summary>
    /// Lets this member lead, so that its own sessions, keys and timers decide. Then repeats whatever may be repeated, and checks that
    /// every command is in every list as often as its client must expect.
    /// </summary>
    public void AssertExactlyOnce(NodeId witness)
    {
        Cluster.RunUntil(() => _sent.TrueForAll(sent => sent.Call.IsCompleted));
        Cluster.UntilAll(status => status is { IsReady: true, Health: StreamHealth.Healthy, EffectiveVersion: 1 });
        for (int attempt = 0; Cluster.Serving() != witness; attempt++)
        {
            Assert.InRange(attempt, 0, 5);
            Cluster.TransferLeadership(witness);
        }

        List<(Sent Sent, ProposalAnswer Answer)> answers = [.. _sent.Select(sent => (sent, sent.Call.Answer!))];
        foreach (Sent sent in _sent.Where(sent => sent.Options is not null || sent.Command is IdempotentCommand))
        {
            ProposalAnswer again = Cluster.Propose(witness, Cluster.Encode(witness, sent.Command), sent.Options);
            answers.Add((sent, Assert.IsType<ProposalCommitted>(again)));
        }

        long[] timers = [.. _sent.Where(sent => sent.Command is IdempotentCommand).Select(sent => -sent.Number)];
        Cluster.RunUntil(() => !timers.Except(NumbersOf(witness)).Any(), what: "the firing of all timers");
        Cluster.AssertAllAppliedEqual();
        Cluster.AssertNoAcknowledgedWriteLost();
        long[] list = NumbersOf(witness);
        Assert.All(Cluster.Members, member => Assert.Equal(list, NumbersOf(member)));
        Assert.Equal(list.Distinct(), list);
        Assert.Equal(Register.Schema, list[0]);
        Assert.DoesNotContain(0, list);
        ObjectCodec codec = new((ExtendedActorSystem)Cluster.MemberOf(witness).Run!.System!);
        foreach ((Sent sent, ProposalAnswer answer) in answers)
        {
            if (answer is ProposalCommitted && sent.Number != 0)
            {
                Assert.Equal(sent.Number, list[TypedAnswers.ResultOf<int>(codec, answer) - 1]);
            }
        }
    }

    /// <summary>How many parts of snapshots a member stores.</summary>
    public int BlocksOf(NodeId member) =>
        Cluster.CopyDisk(member).Snapshots.Where(s => !s.Key.StartsWith("verdict", StringComparison.Ordinal)).Sum(s => s.Value.Count);

    public long[] NumbersOf(NodeId member) => [.. Cluster.TypedStateMachine<Register>(member).Store.Numbers];

    /// <summary>The folder that holds the member's store and the runtime's files beside it.</summary>
    public string FolderOf(NodeId member) => StoreFolder.PathOf(Cluster.StateDirectoryOf(member), LocalCluster.Stream, member);

    public void Dispose() => Cluster.Dispose();

    private sealed record Sent(long Number, object Command, ProposeOptions? Options, ClusterCall<ProposalAnswer> Call);
}
