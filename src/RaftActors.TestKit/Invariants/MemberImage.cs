namespace RaftActors.TestKit.Invariants;

/// <summary>One member as the invariants see it: its core, and what its disk holds.</summary>
internal class MemberImage(ClusterImage cluster, NodeId id)
{
    private readonly List<JournalImage> _former = [];

    /// <summary>The cluster that it is part of.</summary>
    public virtual ClusterImage Cluster => cluster;

    public NodeId Id => id;

    /// <summary>Its disk.</summary>
    public JournalImage Journal { get; protected set; } = new();

    /// <summary>Counts how often the journal was lost.</summary>
    public int Incarnation { get; private set; }

    /// <summary>The running core; null while the member is down.</summary>
    public RaftCore? Core { get; protected set; }

    /// <summary>Counts the starts; what an earlier run arranged for later no longer concerns this one.</summary>
    public int Run { get; protected set; }

    /// <summary>Where the state machine began in this run.</summary>
    public LogIndex RestoredAt { get; protected set; }

    /// <summary>The generation that the invariants know it to be of.</summary>
    public Generation ToldOf { get; set; }

    /// <summary>Whether it takes itself for the leader.</summary>
    public bool IsLeader => Core is { Role: Role.Leader };

    /// <summary>Its state machine has stopped until the next start.</summary>
    public virtual bool HasStopped => Core is { Fitness: Fitness.Stopped };

    /// <summary>True when its disk holds the entry, or a disk that it lost did: its acknowledgement may still be on its way.</summary>
    public bool HoldsOrHeld(LogIndex index, Term term) => Journal.Holds(index, term) || _former.Exists(j => j.Holds(index, term));

    /// <summary>The member stops, and gets another disk without knowing it.</summary>
    public void ReplaceJournal(JournalImage journal)
    {
        Core = null;
        _former.Add(Journal);
        Journal = journal;
        Incarnation++;
    }

    public void MirrorStart(RaftCore core)
    {
        Run++;
        RestoredAt = core.AppliedIndex;
        Core = core;
    }

    public void MirrorEnd() => Core = null;

    public void MirrorWipe()
    {
        Core = null;
        Journal = new JournalImage();
        Incarnation++;
    }
}
