using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>How a life has ended.</summary>
internal sealed class Outcome(ViolationException? violation, Trace trace, int acknowledged = 0, int procedures = 0, int faults = 0)
{
    /// <summary>Null if the service has kept its promises.</summary>
    public ViolationException? Violation => violation;

    public int Events { get; } = procedures + faults;

    public string[] Trace { get; } = [.. trace.Lines];

    /// <summary>The same in every run of the plan.</summary>
    public string Summary { get; } = $"hash {EventLoop.Current.Hash}, {EventLoop.Current.Steps} steps, {acknowledged} commands, "
        + $"{procedures} procedures, {faults} faults, "
        + $"{trace.Lines.Count(line => line.EndsWith(" exits", StringComparison.Ordinal))} downed, "
        + $"{trace.Elapsed.TotalSeconds:0} s of virtual time";
}
