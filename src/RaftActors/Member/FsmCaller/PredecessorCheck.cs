using RaftActors.Internal.Members.FsmCaller.Typed;
using static RaftActors.Internal.Members.FsmCaller.Inspection.Inspection;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Compares a replayed state with the last state of the previous object, if commands may depend on anything that the two objects share.
/// </summary>
/// <remarks>
/// A failed command may have half changed the old object, so a difference alone proves nothing. The new object then runs that command too.
/// If that makes the two equal, the replay is accepted, and another one undoes the command again. What the command overwrites is
/// lost to this comparison, and left to the <see cref="StateMark"/>.
/// </remarks>
internal sealed class PredecessorCheck(CallerContext context, GuardedMachine machine)
{
    private readonly CheckBudget _budget = new(context, burst: TimeSpan.FromSeconds(2));

    /// <summary>What the replay has to reach; null for nothing.</summary>
    public Predecessor? Expected { get; set; }

    /// <summary>The replay has reached another state, and <see cref="RepeatFailure"/> has to decide.</summary>
    public bool IsInDoubt { get; private set; }

    private ITypedMachine Typed => machine.Typed!;

    private MachineOrigin Origin => machine.Replays.Origin!;

    /// <summary>The present object is about to be replaced or migrated.</summary>
    public void Remember()
    {
        (object old, IRewindable memory, Expected) = (Typed.Application, Typed.Memory, null);
        if (_budget.HasRoom && Origin.MayShare(old) && HashFields() is { } fields)
        {
            Lazy<ulong?>? digest = !Typed.CanDigest ? null
                : memory.Failed is null ? new(Digest(memory, old))
                : new(() => Digest(memory, old));
            Expected = new(LogIndex.Max(machine.Applied, memory.Trail.Last), fields, digest, memory.Failed);
        }
    }

    /// <summary>The replay has come to the expected index. Returns the name of a field that is wrong, or null.</summary>
    public string? Compare()
    {
        if (Expected is not { } had)
        {
            return null;
        }

        string? field = FindDifference(had);
        IsInDoubt = field is not null && had.Failed is not null;
        field = IsInDoubt ? null : Confirm(had, field);

        // After a miss it stays, so that a restart within this process is held to it too.
        Expected = IsInDoubt || field is not null ? had : null;
        return field;
    }

    /// <summary>Settles the doubt, and leaves the object half changed. Returns the name of a field that is wrong, or null.</summary>
    public string? RepeatFailure()
    {
        (Predecessor had, IsInDoubt) = (Expected!, false);

        // With a digest, the next replay begins at a copy, which the StateMark checks.
        Predecessor? replayed = !Typed.CanDigest && HashFields() is { } fields ? had with { Fields = fields, Failed = null } : null;
        Typed.Memory.Repeat(had.Failed!);
        string? field = Confirm(had, FindDifference(had));
        Expected = field is null ? replayed : had;
        return field;
    }

    private Dictionary<string, ulong>? HashFields() => _budget.Charge(() => Origin.HashFields(Typed.Application));

    private string? FindDifference(Predecessor had) =>
        _budget.Charge(() => Origin.FindDifference(Typed.Application, had.Fields, withShared: true));

    // Load may lay out the same state in another way, so a digest has the last word. It is not asked first, because the application's
    // Save and StateHash are not written for a half-changed state.
    private string? Confirm(Predecessor had, string? field) => field is null || had.Digest is null
        || (had.Digest.Value is { } digest && Digest(Typed.Memory, Typed.Application) is { } now && now != digest) ? field : null;

    private ulong? Digest(IRewindable memory, object state) =>
        context.Self.Crashes?.SuspectsState == true ? null : _budget.Charge(() => Attempt(() => memory.Hash(state, onlyIfSmall: false)));

    /// <summary>The last state of an object that has been replaced.</summary>
    /// <param name="Index">The last entry that it has applied.</param>
    /// <param name="Fields">The hashes of its fields.</param>
    /// <param name="Digest">Null unless the application defines its state with <c>Save</c> or <c>StateHash</c>.</param>
    /// <param name="Failed">The command that has thrown after that entry.</param>
    internal sealed record Predecessor(LogIndex Index, Dictionary<string, ulong> Fields, Lazy<ulong?>? Digest, FailedCommand? Failed);
}
