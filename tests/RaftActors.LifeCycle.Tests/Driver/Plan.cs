using System.Collections.Immutable;
using System.Globalization;
using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The life of one service. Its text is <c>SEED NODES automatic|manual SNAPSHOT-EVERY SETUP... STEP...</c>.</summary>
internal sealed record Plan(int Seed, int Nodes, bool IsManual, int SnapshotEvery, Setup Setup, ImmutableArray<Step> Steps)
{
    /// <summary>As <see cref="SnapshotEvery"/>, leaves the thresholds to the runtime.</summary>
    public const int ByDefault = 0;

    public bool IsOnDisk => Setup.HasFlag(Setup.Disk);

    /// <summary>Otherwise the largest commands do not fit into a segment of the write-ahead log.</summary>
    public bool HasLargeSegments => Seed % 3 == 0;

    public bool IsSharded => Setup.HasFlag(Setup.Sharded);

    public bool HasJournal => IsOnDisk || IsSharded;

    public bool HasBackups => Setup.HasFlag(Setup.Backups);

    public bool HealsEmptyDisks => Has(Procedure.HealDisk);

    public AppKind App => new(
        IsOnDisk ? StateKind.OnDisk
            : Setup.HasFlag(Setup.Bare) ? StateKind.Bare
            : Setup.HasFlag(Setup.Streamed) ? StateKind.Streamed
            : StateKind.Saved,
        HasJournal,
        IsSharded,
        HasTape: Setup.HasFlag(Setup.Bytes),
        HasBank: Setup.HasFlag(Setup.EfCore),
        HasTally: Setup.HasFlag(Setup.Immutable),
        HasSmallEntries: Setup.HasFlag(Setup.Parts));

    private IEnumerable<Setup> Setups => Enum.GetValues<Setup>().Where(one => (Setup & one) != 0);

    /// <summary>Null if its words fit together. After a move to disk, it may have the steps of a state on disk.</summary>
    private string? Misfit
    {
        get
        {
            Plan moved = Has(Procedure.DeployMove) ? this with { Setup = Setup | Setup.Disk } : this;
            if (!HasBackups && ((Setup & (Setup.Unshared | Setup.Expiring)) != 0 || Has(Disturbance.FolderFault)))
            {
                return "'unshared', 'expiring' and FolderFault need 'backups'.";
            }

            return Setup.HasFlag(Setup.Seeds) && !IsSharded ? "'seeds' needs 'sharded'." : Steps.Select(step => step.Procedure)
                .Where(procedure => !RandomPlans.Fits(procedure, this) && !RandomPlans.Fits(procedure, moved))
                .Select(procedure => $"{procedure} does not fit this setup; see RandomPlans.Fits.")
                .FirstOrDefault();
        }
    }

    public bool Has(params Procedure[] any) => Steps.Any(step => any.Contains(step.Procedure));

    public bool Has(Disturbance any) => Steps.Any(step => step.Has(any));

    /// <exception cref="FormatException">The message shows the syntax.</exception>
    public static Plan Parse(string text)
    {
        try
        {
            string[] words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            ILookup<bool, string> rest = words.Skip(4).ToLookup(word => char.IsLower(word[0]));
            Setup setup = rest[true].Aggregate(Setup.None, (all, word) => all | Enum.Parse<Setup>(word, ignoreCase: true));
            ImmutableArray<Step> steps = [.. rest[false].Select(Step.Parse)];
            Plan plan = words is [_, _, "automatic" or "manual", _, ..] && Number(words[1]) is >= 1 and <= 5 && Number(words[3]) >= 0
                ? new(Number(words[0]), Number(words[1]), words[2] == "manual", Number(words[3]), setup, steps)
                : throw new FormatException("One of the first four words is wrong or missing.");
            return plan.Misfit is { } misfit ? throw new FormatException(misfit) : plan;
        }
        catch (Exception e) when (e is ArgumentException or FormatException or OverflowException)
        {
            throw new FormatException($"""
                '{text}' is not a plan. {e.Message}
                Write: SEED 1..5 automatic|manual SNAPSHOT-EVERY [SETUP]... PROCEDURE[:PICK][+DISTURBANCE]...
                Setups: {string.Join(' ', Enum.GetNames<Setup>()[1..]).ToLowerInvariant()}
                Procedures: {string.Join(' ', Enum.GetNames<Procedure>())}
                Disturbances: {string.Join(' ', Enum.GetNames<Disturbance>()[1..])}
                """);
        }

        static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);
    }

    /// <summary>Plans that have one step or one disturbance less, or the usual settings.</summary>
    public IEnumerable<Plan> Simpler() =>
    [
        .. Enumerable.Range(0, Steps.Length).Reverse().Select(i => this with { Steps = Steps.RemoveAt(i) })
            .Where(plan => plan.Misfit is null),
        .. Steps.SelectMany((step, i) => step.Disturbances.Select(
            one => this with { Steps = Steps.SetItem(i, step with { Disturbance = step.Disturbance & ~one }) })),
        .. Setups.Except([Setup.Disk, Setup.Brief, Setup.Unsynced, Setup.Idle, Setup.Sharded, Setup.Bare, Setup.Seeds, Setup.Unheld])
            .Select(one => this with { Setup = Setup & ~one }).Where(plan => plan.Misfit is null),
    ];

    public override string ToString() => $"{Seed} {Nodes} {(IsManual ? "manual" : "automatic")} {SnapshotEvery} "
        + string.Concat(Setups.Select(one => $"{one} ".ToLowerInvariant())) + string.Join(' ', Steps);
}
