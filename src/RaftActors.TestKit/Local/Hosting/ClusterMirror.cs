using RaftActors.Internal.Members;
using RaftActors.Persistence;
using RaftActors.TestKit.Invariants;

namespace RaftActors.TestKit.Local;

/// <summary>
/// Checks the protocol's invariants after every effect and every step of each member's core. What clients are told is judged by the
/// cluster itself.
/// </summary>
internal sealed class ClusterMirror
{
    private const int LargestBatch = 64 * 1024;
    private readonly LocalCluster _cluster;
    private readonly ClusterImage _cores = new();
    private bool _detached;

    public ClusterMirror(LocalCluster cluster)
    {
        _cluster = cluster;
        _cores.Invariants.AddRange(CoreInvariants.Create(_cores.History, LargestBatch));
    }

    /// <summary>A member has stored these entries. That precedes their commit.</summary>
    public event Action<EntryBatch>? Appended;

    public event Action<StreamEvent>? Published;

    public CommittedHistory Committed => _cores.History;

    /// <summary>How often members decided what about entries of sessions, by <see cref="SessionDecision"/>.</summary>
    public IReadOnlyList<long> SessionDecisions => _cores.SessionDecisions;

    /// <summary>The invariant that was found broken; null while all hold.</summary>
    public string? Broken { get; private set; }

    public ICoreWatcher? Watch(MemberRun run) => _detached ? null : new Watcher(this, run, Of(run.Member.Id));

    /// <summary>Stops checking the invariants. They model one stream, so this must precede the start of a second.</summary>
    public void Detach() => _detached = true;

    public void Durable(NodeId member, object payload)
    {
        if (payload is JournaledEvent { Content: var fact } && !_detached)
        {
            Of(member).Journal.Store(fact);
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

    public JournalImage DiskOf(NodeId member) => Of(member).Journal.Copy();

    public void PutBack(NodeId member, JournalImage disk) => Of(member).ReplaceJournal(disk.Copy());

    private MemberImage Of(NodeId member) => _cores[member.Value];

    private void Check(Action check)
    {
        try
        {
            check();
        }
        catch (InvariantBrokenException e)
        {
            Broken ??= e.Invariant;
            _cluster.Violate($"{e.Invariant}: {e.Message}");
        }
    }

    private sealed class Watcher(ClusterMirror mirror, MemberRun run, MemberImage image) : ICoreWatcher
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
        }

        public void OnEffect(RaftCore core, Effect effect)
        {
            if (!IsWatching || !ReferenceEquals(image.Core, core))
            {
                return;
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
