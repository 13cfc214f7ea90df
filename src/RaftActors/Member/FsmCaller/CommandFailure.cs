using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>A command that has thrown, and where applying continues once the log says to skip it.</summary>
/// <param name="Run">The rest of the interrupted call, from that command on.</param>
/// <param name="Pass">The session table's result for this run. It is reused after the skip: the table has recorded these commands.</param>
/// <param name="Cause">The exception.</param>
internal sealed record CommandFailure(ApplyRun Run, SessionPass? Pass, Exception Cause)
{
    /// <summary>
    /// The most characters of an exception's message that a reason keeps. It is stored in the log, and with sessions and idempotency keys.
    /// </summary>
    private const int MaxReasonLength = 300;

    /// <summary>
    /// The committed entries that were delivered together with the failed command, and come after the interrupted call of the state
    /// machine. They are applied when the pause at that command ends.
    /// </summary>
    public List<ApplyRun> Later { get; } = [];

    /// <summary>The failure as the caller is told it. The leader's text replaces this member's, so that all store the same reply.</summary>
    public required string Reason { get; set; }

    /// <summary>
    /// How long the call to the state machine ran before it threw. The leader counts this time against a command that fails again and
    /// again, and refuses it while it is over its share.
    /// </summary>
    public required TimeSpan Cost { get; init; }

    /// <summary>
    /// When this member learned that the failed command is skipped. The time from then until applying resumes, which is spent on restoring
    /// the state, counts as part of what that command has cost the stream.
    /// </summary>
    public TimeSpan DecidedAt { get; set; }

    /// <summary>
    /// True if an exception, or an inner one, is the runtime's own signal that this member cannot continue, so that the command is not to
    /// blame. The type of any other exception says nothing about its cause: bad input can look like a missing file or a lack of memory.
    /// Whether the other members fail too decides that.
    /// </summary>
    public static bool IsTroubleOfMember(Exception? cause) => cause is not null && (IsTroubleOfMember(cause.InnerException)
        || cause is StoreFailedException or CallAbandonedException or NewerVersionNeededException or WrongKindOfStateException);

    /// <summary>Describes an exception by its type and its message, which is cut to a length that may be stored in the log.</summary>
    public static string Summarize(Exception cause, string message) =>
        $"{cause.GetType().Name}: {(message.Length > MaxReasonLength ? $"{message[..MaxReasonLength]}..." : message)}";
}
