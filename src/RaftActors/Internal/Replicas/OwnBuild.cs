using RaftActors.Internal.Common;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// The build that this member runs, and how its stream's rules record one. Not to be used before the state machine is ready.
/// </summary>
/// <remarks>
/// A catalog's own stream has every node as a member, so it stands for the tenants: it has their build, and the schema of its rules holds
/// their encoded rules, which release 0.3.0 ignores.
/// </remarks>
internal sealed class OwnBuild(StreamDefinition stream, MachineTraits machine, LocalBuilds builds)
{
    private readonly string? _catalog = stream.IsCatalog ? stream.Name : stream.Catalog;
    private long? _key;

    public Build Value => field ??= StandsForTenants
        ? builds.Catalogs[_catalog!].Build
        : new Build(machine.Version, machine.Typed is null ? (byte)0 : LogRules.CurrentFormat, machine.Schema);

    public long Key => _key ??= Value.KeyFor(_catalog ?? $"{machine.Class}");

    public string Class => machine.Class?.Name ?? "";

    public bool StandsForTenants { get; } = stream is { IsCatalog: true, Name: { } name } && builds.Catalogs.ContainsKey(name);

    public bool NeedsRules => machine.NeedsRules || StandsForTenants;

    /// <summary>What the cluster has finalized for this state machine; null if this node knows no stream that says.</summary>
    public FinalizedBuild? InCluster => builds.OfTenants(_catalog) ?? builds.OfSiblings(Key);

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
