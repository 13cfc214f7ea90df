using System.Globalization;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <param name="Procedure">What the operator does.</param>
/// <param name="Pick">Decides the details: which node, how many, which backup.</param>
/// <param name="Disturbance">What interrupts it.</param>
internal sealed record Step(Procedure Procedure, int Pick, Disturbance Disturbance)
{
    public IEnumerable<Disturbance> Disturbances => Enum.GetValues<Disturbance>().Where(one => (Disturbance & one) != 0);

    /// <summary>The disturbances that strike a machine.</summary>
    public IEnumerable<Disturbance> Faults => Disturbances.Except([Disturbance.KillTool, Disturbance.Churn, Disturbance.BadCommands]);

    public static Step Parse(string text) => text.Split('+') is [var head, .. var more] && head.Split(':') is [var name, .. var pick]
        ? new(
            Enum.Parse<Procedure>(name),
            pick is [var number] ? int.Parse(number, CultureInfo.InvariantCulture) : 0,
            more.Aggregate(Disturbance.None, (all, one) => all | Enum.Parse<Disturbance>(one)))
        : throw new FormatException(text);

    public override string ToString() =>
        $"{Procedure}:{Pick}{(Disturbance == Disturbance.None ? "" : $"+{Disturbance}".Replace(", ", "+", StringComparison.Ordinal))}";
}
