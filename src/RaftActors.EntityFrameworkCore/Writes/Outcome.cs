using RaftActors.Sqlite.Operators;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The state machine's answer to a <see cref="Request"/>, which goes back to the node that has proposed it.</summary>
/// <param name="Verdict">What has become of the request. Only with <see cref="Verdict.Done"/> can it have changed rows.</param>
/// <param name="Version">
/// For a lock request, and for any request that is blocked: the version of the <see cref="WriteQueue"/> afterwards, by which the client
/// knows when its own member has caught up. Otherwise 0.
/// </param>
internal sealed record Outcome(Verdict Verdict, long Version = 0)
{
    /// <summary>The prefix of a rejection's message that carries an encoded outcome; see <see cref="AsRejection"/>.</summary>
    private const string RejectionTag = "outcome:";

    /// <summary>
    /// The results of the write's steps, up to the first SQL error. Empty for a successful commit, whose client has them from running the
    /// transaction itself, and for requests that run no SQL.
    /// </summary>
    public StepResult[] Results { get; init; } = [];

    /// <summary>
    /// What <c>changes()</c> and <c>last_insert_rowid()</c> return after the write. The client's connection takes these values over.
    /// Members leave them 0 for a commit with a draft's result, because its client has run the SQL itself.
    /// </summary>
    public (long Changes, long LastRowid) Counters { get; init; }

    /// <summary>Decodes the bytes that <see cref="Encode"/> has made.</summary>
    public static Outcome Decode(byte[] bytes) => Binary.Read(bytes, static from =>
        new Outcome((Verdict)from.ReadByte(), from.Read7BitEncodedInt64())
        {
            Counters = from.ReadCounters(),
            Results = from.ReadMany(StepResult.Read),
        });

    /// <summary>
    /// Extracts the outcome that <see cref="AsRejection"/> has put into a rejection's message; null for any other rejection.
    /// </summary>
    public static Outcome? FromRejection(CommandRejectedException rejection) =>
        rejection.Message.StartsWith(RejectionTag, StringComparison.Ordinal)
            ? Decode(Convert.FromBase64String(rejection.Message[RejectionTag.Length..]))
            : null;

    /// <summary>
    /// Wraps the outcome of a failed write in a rejection. Throwing that makes the member undo the command, and its message carries the
    /// results to the client.
    /// </summary>
    public CommandRejectedException AsRejection() => new(RejectionTag + Convert.ToBase64String(Encode()));

    /// <summary>Encodes the outcome as the command's result.</summary>
    /// <exception cref="CommandRejectedException">The results are too large to be delivered, so the write must not be applied.</exception>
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
    /// <summary>The write is applied, or the part is stored. For a lock request: the ticket that it names now has the write lock.</summary>
    Done = 0,

    /// <summary>
    /// The request's sender does not have the write lock: its ticket is not the head of the <see cref="WriteQueue"/>. A write or a part is
    /// not applied; a join has to wait.
    /// </summary>
    Blocked = 1,

    /// <summary>A step of the write has failed, and all its steps are undone.</summary>
    Failed = 2,

    /// <summary>
    /// Nothing has run, because the database no longer has the <see cref="WriteRequest.Schema"/> on which the write was found safe to send
    /// straight to the log. The client classifies it again.
    /// </summary>
    SchemaChanged = 3,

    /// <summary>A <see cref="PartRequest"/> is not kept, because the part before it has not arrived.</summary>
    OutOfOrder = 4,
}
