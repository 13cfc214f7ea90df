using RaftActors.Sqlite.Operators;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The answer to a <see cref="Request"/>.</summary>
/// <param name="Verdict">Only <see cref="Verdict.Done"/> has changed any rows.</param>
/// <param name="Version">For a request that has changed the <see cref="WriteQueue"/> or is blocked: the queue's version afterwards.</param>
internal sealed record Outcome(Verdict Verdict, long Version = 0)
{
    private const string RejectionTag = "outcome:";

    /// <summary>Those of the steps, up to the first error.</summary>
    public StepResult[] Results { get; init; } = [];

    /// <inheritdoc cref="WriteRequest.Counters"/>
    public (long Changes, long LastRowid) Counters { get; init; }

    public static Outcome Decode(byte[] bytes) => Binary.Read(bytes, static from =>
        new Outcome((Verdict)from.ReadByte(), from.Read7BitEncodedInt64())
        {
            Counters = from.ReadCounters(),
            Results = from.ReadMany(StepResult.Read),
        });

    /// <summary>Null if it is not from <see cref="AsRejection"/>.</summary>
    public static Outcome? In(CommandRejectedException rejection) => rejection.Message.StartsWith(RejectionTag, StringComparison.Ordinal)
        ? Decode(Convert.FromBase64String(rejection.Message[RejectionTag.Length..]))
        : null;

    public CommandRejectedException AsRejection() => new(RejectionTag + Convert.ToBase64String(Encode()));

    /// <exception cref="CommandRejectedException">It could not be delivered, so the write must not be applied.</exception>
    public byte[] Encode() => Binary.Write(this, static (to, outcome) =>
    {
        to.Write((byte)outcome.Verdict);
        to.Write7BitEncodedInt64(outcome.Version);
        to.Write(outcome.Counters);
        to.Write7BitEncodedInt(outcome.Results.Length);
        Array.ForEach(outcome.Results, result => result.Write(to));
        if (to.BaseStream.Length > SqlAnswer.MaxBytes)
        {
            throw new CommandRejectedException(
                $"Nothing was written, because the write returns more than {SqlAnswer.MaxBytes >> 20} MiB. Read the rows with a query.");
        }
    });
}

/// <summary>What has become of a <see cref="Request"/>.</summary>
internal enum Verdict : byte
{
    Done = 0,

    /// <summary>Its ticket is not the head of the <see cref="WriteQueue"/>.</summary>
    Blocked = 1,

    /// <summary>A step has failed, and all are undone.</summary>
    Failed = 2,

    /// <summary>Nothing has run, because the database no longer has the request's <see cref="WriteRequest.Schema"/>.</summary>
    SchemaChanged = 3,

    /// <summary>A <see cref="PartRequest"/> is not kept, because the part before it has not arrived.</summary>
    OutOfOrder = 4,
}
