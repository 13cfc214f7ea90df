using System.Globalization;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <param name="Procedure">What the operator does.</param>
/// <param name="Pick">Decides the details: which node, how many, which backup.</param>
/// <param name="Disturbance">What interrupts it.</param>
internal sealed record Step(Procedure Procedure, int Pick, Disturbance Disturbance)
{
    private const Disturbance NoFaults = Disturbance.KillTool | Disturbance.Churn | Disturbance.BadCommands | Disturbance.FatalCommand
        | Disturbance.Rollout | Disturbance.Storm;

    public bool HasStorm => Procedure == Procedure.Storm || Has(Disturbance.Storm);

    public IEnumerable<Disturbance> Disturbances => Enum.GetValues<Disturbance>().Where(Has);

    /// <summary>The disturbances that strike a machine.</summary>
    public IEnumerable<Disturbance> Faults => Disturbances.Where(one => !NoFaults.HasFlag(one));

    public static Step Parse(string text) => text.Split('+') is [var head, .. var more] && head.Split(':') is [var name, .. var pick]
        ? new(
            Enum.Parse<Procedure>(name),
            pick is [var number] ? int.Parse(number, CultureInfo.InvariantCulture) : 0,
            more.Aggregate(Disturbance.None, (all, one) => all | Enum.Parse<Disturbance>(one)))
        : throw new FormatException(text);

    public bool Has(Disturbance any) => (Disturbance & any) != 0;

    public override string ToString() =>
        $"{Procedure}:{Pick}{(Disturbance == Disturbance.None ? "" : $"+{Disturbance}".Replace(", ", "+", StringComparison.Ordinal))}";
}
