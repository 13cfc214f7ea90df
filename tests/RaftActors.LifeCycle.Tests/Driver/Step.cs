using System.Globalization;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <param name="Procedure">What the operator does.</param>
/// <param name="Pick">Decides the details: which node, how many, which backup.</param>
/// <param name="Disturbance">What interrupts it.</param>
internal sealed record Step(Procedure Procedure, int Pick, Disturbance Disturbance)
{
    private const Disturbance NoFaults = Disturbance.KillTool | Disturbance.Churn | Disturbance.BadCommands | Disturbance.FatalCommand
        | Disturbance.Rollout | Disturbance.Storm | Disturbance.Delays;

    public bool HasStorm => Procedure == Procedure.Storm || Has(Disturbance.Storm);

    public IEnumerable<Disturbance> Disturbances => Enum.GetValues<Disturbance>().Where(Has);

    /// <summary>The disturbances that strike a machine.</summary>
    public IEnumerable<Disturbance> Faults => Disturbances.Where(one => !NoFaults.HasFlag(one));

    public static Step Parse(string text)
    {
        string[] parts = text.Split('+'), head = parts[0].Split(':', 2);
        Step step = new(
            Named<Procedure>(head[0]),
            head is [_, var pick] ? int.Parse(pick, NumberStyles.None, CultureInfo.InvariantCulture) : 0,
            parts[1..].Aggregate(Disturbance.None, (all, one) => all | Named<Disturbance>(one)));
        return (step.Disturbance & ~RandomPlans.AllowedIn(step.Procedure)) is not Disturbance.None and var others
            ? throw new FormatException($"The checks of {step.Procedure} do not allow {others}.")
            : step;

        static T Named<T>(string name)
            where T : struct, Enum =>
            Enum.IsDefined(typeof(T), name) ? Enum.Parse<T>(name) : throw new FormatException($"'{name}' is no {typeof(T).Name}.");
    }

    public bool Has(Disturbance any) => (Disturbance & any) != 0;

    public override string ToString() =>
        $"{Procedure}:{Pick}{(Disturbance == Disturbance.None ? "" : $"+{Disturbance}".Replace(", ", "+", StringComparison.Ordinal))}";
}
