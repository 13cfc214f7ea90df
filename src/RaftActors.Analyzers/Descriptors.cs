namespace RaftActors.Analyzers;

/// <summary>The warnings. Each has a section in docs/DETERMINISM.md, and is listed in build/RaftActors.targets.</summary>
internal static class Descriptors
{
    public static IReadOnlyDictionary<Rule, DiagnosticDescriptor> All { get; } = new Dictionary<Rule, DiagnosticDescriptor>
    {
        [Rule.Clock] = Warning(
            "RAFT001",
            "A state machine reads a clock",
            "{0} reads this node's clock, which differs between members and in a replay. "
            + "Implement ITimedApply and use IApplyContext.Now, or put the time into the command"),
        [Rule.Guid] = Warning(
            "RAFT002",
            "A state machine generates a GUID",
            "{0} gives each member another ID. Create the ID before proposing and put it into the command, or use a counter in the state"),
        [Rule.Random] = Warning(
            "RAFT003",
            "A state machine uses random numbers",
            "{0} gives each member other numbers. Put the random value into the command, or a seed for a local new Random(seed)"),
        [Rule.HashCode] = Warning(
            "RAFT004",
            "A state machine uses a hash code",
            "{0} differs from process to process. Hash the bytes with a fixed algorithm, such as XxHash64 or SHA256"),
        [Rule.Culture] = Warning("RAFT005", "A state machine depends on the culture", "{0}"),
        [Rule.Environment] = Warning("RAFT006", "A state machine reads its environment", "{0}"),
        [Rule.IO] = Warning(
            "RAFT007",
            "A state machine does IO",
            "{0} does IO, which every member and every replay repeats with its own outcome. "
            + "Read before proposing and put the data into the command; write from a subscription or a leader service"),
        [Rule.Tasks] = Warning(
            "RAFT008",
            "A state machine uses tasks or threads",
            "{0} depends on the timing of threads. Compute synchronously, delay with IApplyContext.Schedule, "
            + "and do asynchronous work in a subscription or a leader service"),
        [Rule.Statics] = Warning(
            "RAFT009",
            "A state machine uses mutable static state",
            "{0} is static and changes: all streams of a process share it, and no snapshot or restart resets it. "
            + "Keep it in an instance field, and change it only with commands"),
        [Rule.HashOrder] = Warning(
            "RAFT010",
            "A state machine depends on the order of a hash table",
            "{0}. The order of a hash table can differ between members. "
            + "Sort by a unique key with OrderBy first, or use a SortedDictionary or SortedSet"),
        [Rule.LateRejection] = Warning(
            "RAFT011",
            "A state machine changes its state before it rejects a command",
            "{0}. A rejection undoes nothing: validate, and call IApplyContext.Schedule, before the first change"),
        [Rule.Conversion] = Warning(
            "RAFT012",
            "A state machine converts a number in a way that depends on the runtime",
            "{0}, so members can differ, and a replay after an upgrade can change the state. Keep amounts in decimal or an integer "
            + "from the command on, and convert before proposing"),
        [Rule.View] = Describe(
            "RAFT013",
            "A state holds a view that does not survive a snapshot",
            "{0}, which it no longer follows after a restart. Compute it in a property on each use, "
            + "make it again in Load, or store a copy."),
    };

    public static DiagnosticDescriptor Failure { get; } = Describe(
        "RAFT000", "The analyzer has failed", "State machines were not checked because of a bug in RaftActors. Please report it: {0}");

    private static DiagnosticDescriptor Warning(string id, string title, string message) =>
        Describe(id, title, message + ". Call path: {1}.");

    private static DiagnosticDescriptor Describe(string id, string title, string message) => new(
        id,
        title,
        message,
        "Determinism",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true,
        helpLinkUri: $"docs/DETERMINISM.md#{id.ToLowerInvariant()}");
}
