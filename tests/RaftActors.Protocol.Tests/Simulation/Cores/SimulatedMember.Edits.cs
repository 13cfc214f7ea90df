namespace RaftActors.Protocol.Tests.Simulation;

// What an operator can do to a member's configuration.
internal sealed partial class SimulatedMember
{
    private (StreamMembership List, SimulatedJournal Disk)? _edit;

    /// <summary>Its disk holds the founding membership.</summary>
    internal bool HasExactFounding =>
        Journal.Durable.Any(e => e is IncarnationTaken { Founding.IsExact: true } or LogCompacted { Founding.IsExact: true });

    /// <summary>The edited member list. Whoever replaces the disk also restores the configuration.</summary>
    private StreamMembership? EditedList => _edit is { } edit && edit.Disk == Journal ? edit.List : null;

    internal void RestartWith(StreamMembership list)
    {
        Record($"restarts with the member list: {list}");
        _edit = (list, Journal);
        Crash();
        Start();
    }

    internal void StartOnDiskOf(SimulatedMember other)
    {
        Record($"is started on the disk of {other.Id}");
        RaftOptions options = _cluster.Profile.OptionsOf(Id, _membership, 1) with { Incarnation = 1 };
        try
        {
            _ = new RaftCore(options, other.Journal.Durable);
        }
        catch (Exception e) when (e is ArgumentException or MemberFencedException)
        {
            Record($"refuses to start: {e.Message}");
            return;
        }

        throw new InvariantBrokenException($"member {Id} starts with the votes and acknowledgements of member {other.Id}");
    }
}
