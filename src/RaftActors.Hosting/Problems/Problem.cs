using RaftActors.Features.Commands;
using RaftActors.Internal.Diagnostics.Resources;

namespace RaftActors.Hosting.Problems;

/// <summary>
/// What an HTTP client is told about an exception. Messages name nodes, addresses, settings and types, so a detail is a fixed text unless
/// it is about the caller's own input.
/// </summary>
/// <param name="Status">The status code.</param>
/// <param name="Name">The last part of the problem's type. Clients rely on it.</param>
/// <param name="Title">The same for every problem of this type.</param>
internal sealed record Problem(int Status, string Name, string Title)
{
    public const string NotApplied = "not-applied";
    public const string Applied = "applied";
    public const string Unknown = "unknown";

    // Elections and full queues pass within a second or two. Operators and deployments take longer.
    private const int Soon = 1;
    private const int Later = 5;

    private const string Misconfigured = "RaftActors.Misconfigured";

    private static readonly Problem Internal = new(500, "internal-error", "The request has failed.");
    private static readonly Problem Unavailable = new(503, "unavailable", "The service is temporarily unavailable.") { RetryAfter = Soon };
    private static readonly Problem Rejected = new(422, "rejected", "The request was rejected.") { Outcome = NotApplied };

    private static readonly Problem Undecided = new(503, "outcome-unknown", "The outcome of the request is unknown.")
    {
        Detail = "It may have been applied, or may still be. Repeat it only if that is harmless, or with the same idempotency key.",
        Outcome = Unknown,
        RetryAfter = Soon,
        MayApplyTwice = true,
    };

    public string? Detail { get; private init; }

    /// <summary>Null if the call that failed is not known to be a command.</summary>
    public string? Outcome { get; private init; }

    /// <summary>In seconds; null if a repetition would fail in the same way.</summary>
    public int? RetryAfter { get; private init; }

    /// <summary>The operator needs the reason, although the status blames the request.</summary>
    public bool ConcernsOperator { get; private init; }

    /// <summary>A repetition of the request may apply a command again, unless its idempotency key prevents that.</summary>
    public bool MayApplyTwice { get; private init; }

    /// <inheritdoc cref="OwnFailure"/>
    public static T Own<T>(T exception)
        where T : Exception => OwnFailure.Mark(exception);

    /// <summary>Marks a mistake in the program that would otherwise look like one of the request.</summary>
    public static void BlameProgram(Exception exception) => exception.Data[Misconfigured] = true;

    /// <summary>Null for an exception of the application.</summary>
    public static Problem? Of(Exception exception) => exception switch
    {
        // DbUpdateException and DbOutcomeUnknownException, of assemblies that this one does not reference.
        { InnerException: { } cause }
            when exception.GetType().Namespace is "Microsoft.EntityFrameworkCore" or "RaftActors.EntityFrameworkCore" => Of(cause),
        ProposalFailedException { IsKeyInUse: true } =>
            new(409, "idempotency-key-in-use", "A request with this idempotency key exists, and its result is not available.")
            {
                Detail = "Do not take a new key for the same request.",
                Outcome = Unknown,
                RetryAfter = Later,
            },
        ProposalFailedException failed => Of(failed.Answer) is var problem && failed.IsCertainlyNotApplied && problem.Outcome is null
            ? problem with { Outcome = NotApplied }
            : problem,
        ProposalCanceledException canceled => canceled.IsCertainlyNotProposed ? Unavailable with { Outcome = NotApplied } : Undecided,
        QueryFailedException failed => failed.Answer.CanRetry || failed.Answer.IsMemberStopped ? Unavailable : Internal,
        CommandRejectedException when OwnFailure.IsMarked(exception) => Rejected with { ConcernsOperator = true },
        CommandRejectedException => Rejected with { Detail = exception.Message },
        StreamNotFoundException when !exception.Data.Contains(Misconfigured) => new(404, "not-found", "The resource does not exist."),
        LogCompactedException => new(410, "position-gone", "The history after this position is no longer available.")
        {
            Detail = "Read the current state, and continue from there.",
        },
        RaftSerializationException failed => Internal with { Outcome = failed.IsApplied ? Applied : NotApplied },
        SessionNotOpenedException => Unavailable with { Outcome = NotApplied },
        RaftActorsException { InnerException: OutOfFilesException } =>
            new(503, "too-many-open-files", "The service has reached its limit on open files.")
            {
                Outcome = NotApplied,
                RetryAfter = Later,
            },
        StreamStartException => Unavailable,
        NodeUnreachableException { HasAnswered: false } => Unavailable,

        // The host stops, or a catalog or subscription has ended on this node.
        _ when exception.GetType() == typeof(RaftActorsException) => Unavailable,
        RaftActorsException => IsOurs(exception.GetType()) ? Internal : null,
        _ when !OwnFailure.IsMarked(exception) => null,
        ArgumentException invalid => new(400, "invalid-argument", "The request is invalid.")
        {
            Detail = WithoutParameter(invalid),
            Outcome = NotApplied,
        },

        // All calls of a catalog are safe to repeat.
        TimeoutException => Unavailable with { Outcome = Unknown },

        // A lock was not acquired. Its exceptions are those of Akka.Coordination, which this assembly does not reference.
        _ => Unavailable,
    };

    /// <summary>
    /// The same problem in a request whose commands no idempotency key protects. Clients and proxies obey <c>Retry-After</c> blindly, so it
    /// must not make them apply a command twice.
    /// </summary>
    public Problem WithoutKey(bool isMethodIdempotent) => this with
    {
        Detail = Name == Undecided.Name ? "It may have been applied, or may still be. Repeat it only if that is harmless." : Detail,
        RetryAfter = MayApplyTwice && !isMethodIdempotent ? null : RetryAfter,
    };

    /// <summary>The same problem in a request that has also sent another command, which may have taken effect.</summary>
    public Problem BesideAnotherCommand() => this with { Outcome = Outcome == Applied ? Applied : Unknown, MayApplyTwice = true };

    private static Problem Of(ProposalAnswer answer) => answer switch
    {
        NotLeader => Unavailable,
        Overloaded => new(503, "overloaded", "The service is overloaded.") { RetryAfter = Soon },
        ProposalRefused refused => Of(refused),

        // An operator may still skip the entry.
        CommittedNotApplied => Internal with { Outcome = Unknown },
        _ => Undecided,
    };

    private static Problem Of(ProposalRefused refused) => refused.Code switch
    {
        RefusalCode.EntryTooLarge => new(413, "too-large", "The request is too large."),
        RefusalCode.IdempotencyKeyReused => new(422, "idempotency-key-reused", "The idempotency key belongs to another request."),
        RefusalCode.VersionNotEffective => new(503, "upgrading", "The request is not supported until an upgrade has finished.")
        {
            RetryAfter = Later,
        },
        RefusalCode.ReadOnly => new(503, "read-only", "The service is temporarily read-only.") { RetryAfter = Later },
        RefusalCode.DiskFull => new(503, "disk-full", "The service has no disk space for writes.") { RetryAfter = Later },
        RefusalCode.SessionExpired or RefusalCode.SessionSerialTooOld => Undecided,
        RefusalCode.SessionResultForgotten => Internal with { Outcome = Applied },
        RefusalCode.Invalid or RefusalCode.CommandFailed => Internal,
        _ => Unavailable,
    };

    // Applications may derive their own exceptions from ours.
    private static bool IsOurs(Type type) =>
        type.Assembly.GetName().Name is "RaftActors" or "RaftActors.Serialization" or "RaftActors.Dcf";

    // The runtime appends the parameter's name in the server's language. An empty message leaves just that suffix.
    private static string WithoutParameter(ArgumentException invalid) =>
        new ArgumentException(string.Empty, invalid.ParamName).Message is var suffix
        && invalid.Message.EndsWith(suffix, StringComparison.Ordinal)
            ? invalid.Message[..^suffix.Length]
            : invalid.Message;
}
