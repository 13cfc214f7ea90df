using RaftActors.Internal.Members;
using RaftActors.Persistence;
using RaftActors.TestKit.Simulation;

namespace RaftActors.TestKit.Local;

/// <summary>
/// The image of the members' cores and disks that the invariants of the simulation look at, after every effect and every step of every core: the same ones that judge the
/// simulated cores. What clients are told is judged elsewhere, by the cluster itself and by the linearizability checker.
/// </summary>
internal sealed class ClusterMirror
{
    private const int MaxNodes = 60;
    private const int LargestBatch = 64 * 1024;
    private readonly LocalCluster _cluster;
    private readonly CoreCluster _cores;
    private bool _detached;

    public ClusterMirror(LocalCluster cluster)
    {
        _cluster = cluster;
        _cores = new CoreCluster(new SimulationProfile { Voters = 0, Spares = MaxNodes }, cluster.Seed, history => AllInvariants.OfCores(history, LargestBatch));
    }

    /// <summary>A member has stored these entries. That precedes their commit.</summary>
    public event Action<EntryBatch>? Appended;

    public event Action<StreamEvent>? Published;

    public CommittedHistory Committed => _cores.History;

    /// <summary>Where events are recorded as values, for pictures; null when nobody wants to know.</summary>
    public SimulationTrace? Recorder { get; private set; }

    /// <summary>How often members decided what about entries of sessions, by <see cref="SessionDecision"/>.</summary>
    public IReadOnlyList<long> SessionDecisions => _cores.SessionDecisions;

    /// <summary>The invariant that was found broken; null while all hold.</summary>
    public string? Broken { get; private set; }

    public void Record(SimulationTrace trace)
    {
        Recorder = trace;
        trace.Follow(() => _cluster.Now);
    }

    public ICoreWatcher? Watch(MemberRun run) => _detached ? null : new Watcher(this, run, Of(run.Member.Id));

    /// <summary>Stops checking the invariants. They model one stream, so this must precede the start of a second.</summary>
    public void Detach() => _detached = true;

    public void Durable(NodeId member, object payload)
    {
        if (payload is JournaledEvent { Content: var fact } && !_detached)
        {
            Of(member).MirrorDurable(fact);
            if (fact is EntriesAppended appended)
            {
                Appended?.Invoke(appended.Batch);
            }
        }
    }

    public void OnEvent(StreamEvent streamEvent) => Published?.Invoke(streamEvent);

    /// <summary>The core of a member that runs; null while it does not.</summary>
    public RaftCore? CoreOf(NodeId member) => Of(member).Core;

    public void Ended(NodeId member) => Of(member).MirrorEnd();

    public void Wiped(NodeId member) => Of(member).MirrorWipe();

    public SimulatedJournal DiskOf(NodeId member) => Of(member).Journal.Copy();

    public void PutBack(NodeId member, SimulatedJournal disk) => Of(member).PutBack(disk.Copy());

    private SimulatedMember Of(NodeId member) => _cores[member.Value];

    private void Check(Action check)
    {
        try
        {
            check();
        }
        catch (InvariantBrokenException e)
        {
            Broken ??= e.Invariant;
            Recorder?.Add(TraceKind.Violation, NodeId.None, NodeId.None, e.Message);
            _cluster.Violate($"{e.Invariant}: {e.Message}");
        }
    }

    private sealed class Watcher(ClusterMirror mirror, MemberRun run, SimulatedMember image) : ICoreWatcher
    {
        private bool IsWatching => run.Alive && !mirror._detached;

        public void OnStarted(RaftCore core)
        {
            if (IsWatching)
            {
                image.MirrorStart(core);
                run.Member.Membership = core.Membership;
            }
        }

        public void OnInput(RaftCore core, RaftInput input)
        {
            if (IsWatching && input is not RaftInput.Received)
            {
                mirror.Recorder?.Add(TraceKind.Input, image.Id, NodeId.None, input);
            }
        }

        public void OnEffect(RaftCore core, Effect effect)
        {
            if (!IsWatching || !ReferenceEquals(image.Core, core))
            {
                return;
            }

            if (effect is not Effect.Send)
            {
                mirror.Recorder?.Add(TraceKind.Effect, image.Id, NodeId.None, effect);
            }

            mirror.Check(() => mirror._cores.TellEffect(image, effect));
        }

        public void OnSession(in LogEntry entry, SessionVerdict verdict)
        {
            if (IsWatching)
            {
                LogEntry decided = entry;
                mirror.Check(() => mirror._cores.TellSession(image, decided, verdict));
            }
        }

        public void OnStepped(RaftCore core)
        {
            if (IsWatching && ReferenceEquals(image.Core, core))
            {
                mirror.Check(() => mirror._cores.TellStepped(image));
            }
        }
    }
}
