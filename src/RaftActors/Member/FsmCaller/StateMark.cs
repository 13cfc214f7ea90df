using RaftActors.Features.Comparison;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// The latest hash of the application's state in memory, which a replay within this process has to reach again when it passes that index.
/// It comes from the comparisons and checkpoints. Only a small state is also hashed for this purpose alone.
/// </summary>
/// <remarks>
/// If commands may depend on something shared, a small state is hashed after every run that the budget allows, if need be by its fields.
/// That leaves little to the <see cref="PredecessorCheck"/>, which cannot see past a command that overwrites the state or hangs.
/// </remarks>
internal sealed class StateMark(CallerContext context, GuardedMachine machine)
{
    // The first commands usually come before the first comparison, so the state is hashed after them, at growing distances.
    private const int EarlyCommands = 256;

    private static readonly TimeSpan MaxCost = TimeSpan.FromMilliseconds(250);

    private readonly CheckBudget _budget = new(context, MaxCost);
    private readonly CheckBudget _betweenRuns = new(context, MaxCost, costFactor: 200);

    // A hash that is computed in the background sets it from that thread.
    private volatile Hashed? _latest;
    private long _nextEarly = 1;
    private int _loads;
    private bool _isLarge;
    private bool _mayShare;

    /// <summary>Null if there is no hash of the present state's history that is cheap enough to check.</summary>
    public Hashed? Latest => _latest is { } latest && latest.Loads == _loads && latest.Cost <= MaxCost && _budget.HasRoom ? latest : null;

    private ITypedMachine Typed => machine.Typed!;

    private MachineOrigin Origin => machine.Replays.Origin!;

    private bool IsHashedBySave => Typed is { CanDigest: true, OwnHash: null };

    // A digest leaves out what is not finalized, so it changes with the finalization.
    private FinalizedForm? Form => Typed.CanDigest && Typed.Finalized.HasFinalizedState ? Typed.Finalized.Form : null;

    /// <summary>A hash begins at the applied index. The result takes its report, on any thread.</summary>
    public Action<HashReport> Begin()
    {
        // A rewind leaves the tables as they are, so their part is taken out.
        (ulong tables, Hashed begun) = (Typed.Tables.Digest, Describe(0));
        return report =>
        {
            if (!report.IsOfOutcomes)
            {
                _latest = begun with { Hash = report.Hash - tables, Cost = report.Cost };
            }
        };
    }

    public void OnLoaded(long bytes) => (_loads, _isLarge) = (_loads + 1, CapturedState.IsLarge(int.CreateSaturating(bytes)));

    public void OnApplied()
    {
        if (_nextEarly <= EarlyCommands && Typed.Memory.Trail.Count is var count && count >= _nextEarly)
        {
            (_nextEarly, _mayShare) = (count + 1 + (count / 4), _mayShare || Origin.MayShare(Typed.Application));
            TakeIfSmall();
        }
        else if (_mayShare && !_isLarge && _latest?.Trail.Count != Typed.Memory.Trail.Count && _betweenRuns.HasRoom)
        {
            _betweenRuns.Charge(TakeIfSmall);
        }
    }

    /// <summary>Returns the new hash, if any.</summary>
    public Hashed? TakeIfSmall()
    {
        if (_isLarge || Latest?.Index == machine.Applied || _latest?.Cost > MaxCost || context.Self.Crashes?.SuspectsState == true
            || !(_mayShare || IsHashedBySave))
        {
            return null;
        }

        Hashed? taken = HashIfSmall();
        (_isLarge, _latest) = (taken is null, taken ?? _latest);
        return taken;
    }

    /// <summary>A replay has come to the index of this hash. True if the state differs.</summary>
    public bool IsMissed(Hashed had) => had.Form == Form && _budget.Charge(() => had.Fields is { } fields
        ? Origin.FindDifference(Typed.Application, fields, withShared: false) is not null
        : TryHash(onlyIfSmall: false) is { } hash && hash != had.Hash);

    private Hashed? HashIfSmall()
    {
        if (IsHashedBySave)
        {
            return TryHash(onlyIfSmall: true) is { } digest ? Describe(digest) : null;
        }

        // Only the size of the fields tells in advance how long the application's own StateHash may take.
        if (Origin.HashFields(Typed.Application, onlyIfSmall: true) is not { } fields)
        {
            return null;
        }

        if (!Typed.CanDigest)
        {
            return Describe(0) with { Fields = fields };
        }

        TimeSpan begin = context.Clock.Now;
        return TryHash(onlyIfSmall: true) is { } hash ? Describe(hash) with { Cost = context.Clock.Now - begin } : null;
    }

    private Hashed Describe(ulong hash) => new(machine.Applied, hash, TimeSpan.Zero, Form, _loads, Typed.Memory.Trail.Clone());

    private ulong? TryHash(bool onlyIfSmall)
    {
        try
        {
            using IDisposable? watch = context.Self.Crashes?.Watch(WatchedCall.Hash);
            return Typed.Memory.Hash(Typed.Application, onlyIfSmall);
        }
        catch (Exception e) when (e is not CallAbandonedException)
        {
            // Hashing changes nothing, and the regular comparison logs why it fails.
            return null;
        }
    }

    /// <summary>One hash, with the number of snapshots that had been loaded and the commands that had run before it.</summary>
    internal sealed record Hashed(LogIndex Index, ulong Hash, TimeSpan Cost, FinalizedForm? Form, int Loads, OutcomeTrail Trail)
    {
        /// <summary>In place of the hash, for a state machine that has none.</summary>
        public Dictionary<string, ulong>? Fields { get; init; }
    }
}
