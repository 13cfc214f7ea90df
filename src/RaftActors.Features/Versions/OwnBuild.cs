using RaftActors.Features.Machines;

namespace RaftActors.Features.Versions;

/// <summary>The build that this member runs, and how its stream's rules record one.</summary>
/// <remarks>
/// A catalog's own stream has every node as a member, so it stands for the tenants: it has their build, and the schema of its rules holds
/// their encoded rules.
/// </remarks>
internal sealed class OwnBuild
{
    private readonly IKnownBuilds _known;
    private readonly string? _catalog;

    /// <param name="machine">The member's state machine.</param>
    /// <param name="known">What its node knows.</param>
    /// <param name="catalog">The catalog whose tenant, or whose own stream, this is.</param>
    /// <param name="isTenant">It is the former.</param>
    /// <param name="tenants">For a catalog's own stream, this node's build of the tenants.</param>
    public OwnBuild(MachineTraits machine, IKnownBuilds known, string? catalog = null, bool isTenant = false, Build? tenants = null)
    {
        (_known, _catalog, IsTenant, StandsForTenants) = (known, catalog, isTenant, tenants is not null);
        Value = tenants ?? new Build(machine.Version, machine.Format, machine.Schema);
        Key = Value.KeyFor(catalog ?? $"{machine.Class}");
        NeedsRules = machine.NeedsRules || StandsForTenants;
    }

    public Build Value { get; }

    public long Key { get; }

    public bool IsTenant { get; }

    public bool StandsForTenants { get; }

    public bool NeedsRules { get; }

    /// <inheritdoc cref="IKnownBuilds.Latest"/>
    public Finalization LatestDecision => _known.Latest;

    /// <summary>What the catalog has finalized; null if there is none, or it has no record.</summary>
    public FinalizedBuild? InCatalog => _known.OfTenants(_catalog);

    /// <summary>What the cluster has finalized for this state machine; null if this node knows no stream that says.</summary>
    public FinalizedBuild? InCluster => InCatalog ?? _known.OfSiblings(Key);

    /// <summary>The rules of <see cref="InCluster"/>. Null for a catalog's own stream, because they describe its tenants.</summary>
    public LogRules? RulesInCluster => !StandsForTenants && InCluster is { } finalized ? RulesFor(finalized) : null;

    /// <summary>Null for a catalog without a record.</summary>
    public FinalizedBuild? FinalizedIn(LogRules rules) =>
        (StandsForTenants ? LogRules.Decode(rules.Schema.AsSpan()) : rules) is { } own
            ? new FinalizedBuild(new Build(own.Version, own.Format, own.Schema), rules.Finalization)
            : null;

    public BuildGap GapTo(LogRules rules) => FinalizedIn(rules) is { } finalized ? Value.GapTo(finalized.Build) : BuildGap.Unrecorded;

    public LogRules RulesFor(FinalizedBuild finalized)
    {
        LogRules rules = new(finalized.Build.Version, finalized.Build.Format, []) { Schema = finalized.Build.Schema };
        return (StandsForTenants ? LogRules.None with { Schema = [.. rules.Encode()] } : rules) with { Finalization = finalized.By };
    }
}
