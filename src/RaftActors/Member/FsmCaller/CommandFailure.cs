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
    // The reason is bounded because it is stored in the log, and with sessions and idempotency keys.
    private const int MaxReasonLength = 300;

    /// <summary>The runs that follow in the same batch.</summary>
    public List<ApplyRun> Later { get; } = [];

    /// <summary>The failure as the caller is told it. The leader's text replaces this member's, so that all store the same reply.</summary>
    public required string Reason { get; set; }

    /// <summary>How long the call took.</summary>
    public required TimeSpan Cost { get; init; }

    public TimeSpan DecidedAt { get; set; }

    /// <summary>
    /// True for the runtime's own signals that this member cannot go on. The type of any other exception says nothing about its cause: bad
    /// input can look like a missing file or a lack of memory. Whether the other members fail too decides that.
    /// </summary>
    public static bool IsTroubleOfMember(Exception? cause) => cause is not null && (IsTroubleOfMember(cause.InnerException)
        || cause is StoreFailedException or CallAbandonedException or NewerVersionNeededException or WrongKindOfStateException);

    public static string Summarize(Exception cause, string message) =>
        $"{cause.GetType().Name}: {(message.Length > MaxReasonLength ? $"{message[..MaxReasonLength]}..." : message)}";
}
