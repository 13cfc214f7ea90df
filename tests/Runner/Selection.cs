namespace RaftActors.Runner;

/// <summary>The tests that a run is asked for.</summary>
/// <param name="name">A part of a project's name.</param>
/// <param name="expression">A filter of <c>dotnet test</c>, or empty.</param>
internal sealed class Selection(Tiers tiers, string name, string expression)
{
    public string Filter => string.Join('&', new[] { TierFilter, expression }.Where(part => part != "").Select(part => $"({part})"));

    /// <summary>After this, a test counts as hung. An extended one may publish for four platforms and then run under an emulator.</summary>
    public string HangTimeout => tiers is Tiers.Extended or Tiers.FullAndExtended or Tiers.All ? "45m" : "10m";

    // A test has the traits of its class too, and the slowest tier counts.
    private string TierFilter => tiers switch
    {
        Tiers.Quick => "Tier=Quick&Tier!=Full&Tier!=Extended",
        Tiers.Full => "(Tier!=Quick|Tier=Full)&Tier!=Extended",
        Tiers.QuickAndFull => "Tier!=Extended",
        Tiers.Extended => "Tier=Extended",
        Tiers.FullAndExtended => "Tier!=Quick|Tier=Full|Tier=Extended",
        _ => "",
    };

    /// <summary>Leaves out projects without a test of the tier, because each would take seconds to find that out.</summary>
    public bool Includes(TestProject project) =>
        project.Name.Contains(name, StringComparison.OrdinalIgnoreCase)
        && (tiers is not (Tiers.Quick or Tiers.Extended) || project.SourcesContain($"\"Tier\", \"{tiers}\""));
}
