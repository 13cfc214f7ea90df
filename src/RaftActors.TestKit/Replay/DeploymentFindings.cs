using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;
using static RaftActors.Internal.Values.TypeChange.Kind;

namespace RaftActors.TestKit.Replay;

/// <summary>What each changed type would do while this build is deployed over an earlier one, and the line that settles it.</summary>
internal static class DeploymentFindings
{
    private const string Refused = "is refused until the deployment is finalized, which a node that is down puts off for good";
    private const string OldMember = "fails where a member of the previous build gets it, as from a catalog's node or a StreamClient";
    private const string Unreadable = "cannot be read by a caller on the previous build, although its command was applied";
    private const string Pauses = "A member would pause at the first stored value that has it";

    private const string Early =
        "Until the deployment is finalized, readers get it only on this build's nodes, for commands written while one of those leads.";

    /// <param name="codec">This build.</param>
    /// <param name="version">Its state machine version.</param>
    /// <param name="earlier">The build that it is deployed over.</param>
    public static IEnumerable<Finding> Of(FinalizedCodec codec, int version, RecordedTypes earlier)
    {
        FinalizedForm form = new(codec.Schema, earlier.Schema);
        BuildChanges changes = codec.ChangesSince(form);
        int next = Math.Max(version, earlier.Version + 1);
        IEnumerable<TypeChange> removedEvents = form.RemovedTypes.Where(type => earlier.Events.Contains(type.Number))
            .Select(type => new TypeChange(RemovedType, typeof(IRaftEvent), type.Entry.Name, IsDeclared: false));
        Finding[] findings =
        [
            .. changes.Commands.Select(change => OfRemoval(change) ?? OfCommand(change)),
            .. changes.Events.Concat(removedEvents).Select(change => OfRemoval(change) ?? OfEvent(change, next)),
            .. changes.State.Select(change => OfRemoval(change) ?? OfState(change, next, isRaised: version > earlier.Version)),
            .. changes.Queries.Select(OfQuery).OfType<Finding>(),
            .. changes.Replies.Select(OfReply).OfType<Finding>(),
            .. form is { StateLack: { } lack, Own.State: not null }
                ? [new($"Snapshots are deferred: the previous build {lack}.", null)]
                : (Finding[])[],
        ];
        return findings.Distinct();
    }

    private static Finding? OfRemoval(TypeChange change) => change.What switch
    {
        RemovedMember when change.IsDeclared => new($"{change.Subject} is removed. The previous build gets its default.", null),
        RemovedMember => new($"{change.Subject} is gone. {Pauses}.", RemovedMemberCure(change)),
        RemovedType when change.Owner == typeof(IRaftEvent) => new(
            $"The event {change.Subject} is gone. A reader that has not got all of them yet would stop, or miss them after a restart.",
            KeepCure(change)),
        RemovedType or RemovedValue => new($"{change.Subject} is gone. {Pauses}.", KeepCure(change)),
        _ => null,
    };

    private static Finding OfCommand(TypeChange change) => change.What switch
    {
        AddedMember when change.IsDeclared => new($"{change.Subject} is left out of commands, and gets its default.", null),
        AddedMember => new(
            $"{change.Subject} is new. A command that fills it {Refused}.",
            $"{Mark(change)}: such commands are then accepted, and until the finalization all members apply them with its default."),
        _ => Finding.Unless(
            change.IsDeclared || RequiresVersion(change),
            $"{Headline(change)} A command {Holding(change)} {Refused}. A timer with such a command waits.",
            $"Nothing that works today may depend on it, unless the caller handles RefusalCode.VersionNotEffective. Then: {Mark(change)}."),
    };

    private static Finding OfEvent(TypeChange change, int next) => RequiresVersion(change)
        ? new($"The event {change.Subject} starts with its version.", null)
        : Finding.Unless(
            change.IsDeclared,
            $"{Headline(change)} It is {(IsEvent(change) ? "an" : "part of an")} event. {Early}",
            $"To accept that: {Mark(change)}." + (!IsEvent(change) ? null
                : $" To start it at the finalization on all nodes, put [RequiresVersion({next})] there instead, "
                    + $"with StateMachineVersion => {next}."));

    private static Finding OfState(TypeChange change, int next, bool isRaised) => Finding.Unless(
        change.IsDeclared || isRaised || RequiresVersion(change),
        $"{Headline(change)} It is part of the state: if a command that the previous build applies too uses it, the members diverge.",
        $"Declare StateMachineVersion => {next}, and use it only from that version. "
        + $"If it only takes what new commands or their new members bring: {Mark(change)}.");

    private static Finding? OfQuery(TypeChange change) => change.What switch
    {
        RemovedMember when !change.IsDeclared => new(
            $"{change.Subject} is gone. The queries of the previous build would fail on this one.", RemovedMemberCure(change)),
        RemovedMember or RemovedType or RemovedValue => null,
        AddedMember when change.IsDeclared => new($"{change.Subject} is left out of queries to the previous build.", null),
        AddedMember => new(
            $"{change.Subject} is new. A query that fills it {OldMember}.",
            $"{Mark(change)}: such a member then answers the query without it."),
        _ => Finding.Unless(
            change.IsDeclared || RequiresVersion(change),
            $"{Headline(change)} A query {Holding(change)} {OldMember}.",
            $"If callers can do without it during the deployment: {Mark(change)}."),
    };

    // Callers ignore the members that they do not know, and give those that are missing their defaults.
    private static Finding? OfReply(TypeChange change) => change.What is AddedType or AddedValue or RetypedMember
        ? Finding.Unless(
            change.IsDeclared || RequiresVersion(change),
            $"{Headline(change)} A result or answer {Holding(change)} {Unreadable}.",
            $"Return it only for new requests, or from a raised StateMachineVersion. Then: {Mark(change)}.")
        : null;

    private static bool IsEvent(TypeChange change) => change.What == AddedType && change.Owner.IsAssignableTo(typeof(IRaftEvent));

    private static bool RequiresVersion(TypeChange change) =>
        change.What == AddedType && change.Owner.IsDefined(typeof(RequiresVersionAttribute), inherit: true);

    private static string Headline(TypeChange change) =>
        $"{change.Subject} {(change.What == RetypedMember ? "has another type" : "is new")}.";

    private static string Holding(TypeChange change) => change.What switch
    {
        RetypedMember => "with a value that the old type cannot hold",
        AddedType => "that is or holds one",
        _ => "that holds it",
    };

    private static string Mark(TypeChange change) => $"Put [AddedLater] on {change.Subject}";

    private static string KeepCure(TypeChange change) => $"Keep it, or put [FormerName(\"{change.Name}\")] on what replaces it.";

    private static string RemovedMemberCure(TypeChange change) =>
        $"Put [RemovedMember(\"{change.Name}\")] on {TypeNames.Display(change.Owner)}, or [FormerName(\"{change.Name}\")] on its new name.";

    /// <param name="Effect">What happens in the deployment.</param>
    /// <param name="Cure">Null if the application has declared that it knows.</param>
    internal sealed record Finding(string Effect, string? Cure)
    {
        public static Finding Unless(bool isDeclared, string effect, string cure) => new(effect, isDeclared ? null : cure);
    }
}
