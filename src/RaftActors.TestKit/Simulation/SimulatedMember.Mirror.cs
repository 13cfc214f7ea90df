namespace RaftActors.TestKit.Simulation;

// A member that somebody else runs: the invariants look at the image of it here.
public sealed partial class SimulatedMember
{
    internal void MirrorStart(RaftCore core)
    {
        Run++;
        RestoredAt = core.AppliedIndex;
        Core = core;
    }

    /// <summary>For a member whose disk is known only by what its core has recovered from it.</summary>
    internal void MirrorRecovered(RaftCore core, bool isNewDisk)
    {
        _former.Add(Journal);
        Journal = SimulatedJournal.RecoveredBy(core);
        Incarnation += isNewDisk ? 1 : 0;
        MirrorStart(core);
    }

    internal void MirrorEnd() => Core = null;

    internal void MirrorDurable(RaftEvent fact)
    {
        Journal.Write(default, fact);
        Journal.Sync();
    }

    internal void MirrorWipe()
    {
        Core = null;
        Journal = new SimulatedJournal();
        Incarnation++;
    }
}
