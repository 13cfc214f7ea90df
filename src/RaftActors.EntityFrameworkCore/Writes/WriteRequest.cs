using System.Text.RegularExpressions;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The command that writes to the database: SQL steps that are applied together or not at all. It is either the commit of a transaction,
/// which has already run on a draft (a private copy of the database), or a write outside of a transaction.
/// </summary>
internal sealed partial record WriteRequest(Step[] Steps) : Request
{
    /// <summary>
    /// The bytes to reserve in a log entry beside an encoded write or part, when deciding whether it fits. It is more than is added later:
    /// the write lock's ticket, and the wrapping as a typed command.
    /// </summary>
    public const int EnvelopeBytes = 256;

    /// <summary>
    /// The most time that a transaction's writes may have spent in slow regular expressions, if its commit makes every member repeat them.
    /// Beyond that, the commit is refused, unless it can carry its changed rows instead, or belongs to a migration.
    /// </summary>
    private static readonly TimeSpan MaxRepeatedBacktracking = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The ID of the sender's place in the write lock's queue; <see cref="Turn.Shared"/> for a write outside of a transaction. The write is
    /// applied only if this is the head of the <see cref="WriteQueue"/>, which fences off a node that has lost the lock.
    /// </summary>
    public long Ticket { get; init; } = Turn.Shared;

    /// <summary>
    /// True if the sender's node keeps the write lock after this write; false if the write also releases the lock, which saves a log entry.
    /// </summary>
    public bool KeepsLock { get; init; }

    /// <summary>
    /// True if this write outside of a transaction was blocked before by the write lock, and so is counted as waiting in the lock's queue.
    /// Applying it lowers that count, and the next node gets the lock at 0.
    /// </summary>
    public bool HasWaited { get; init; }

    /// <summary>
    /// True if members have to run the steps under the rules of a migration, which allow changes of the schema and of options. Those have
    /// no limit on work, so an application's SQL gets this only after it has run to its end in a transaction.
    /// </summary>
    public bool ChangesSchema { get; init; }

    /// <summary>
    /// True if the SQL has the meaning that it has on a plain SQLite file; false for the meaning that release 0.6.0 gave it, with which old
    /// entries must replay.
    /// </summary>
    public bool FollowsSqlite { get; init; }

    /// <summary>
    /// What <c>changes()</c> and <c>last_insert_rowid()</c> return on the client's connection before this write. Members start from these
    /// values, so that the SQL sees them.
    /// </summary>
    public (long Changes, long LastRowid) Counters { get; init; }

    /// <summary>
    /// For a write that goes straight to the log: the hash of the schema on which its node has found it to be cheap, and to have the same
    /// result on every version of SQLite. Members run it only on that schema. Null for any other write, and under version 1 of the
    /// commands.
    /// </summary>
    public ulong? Schema { get; init; }

    /// <summary>
    /// For a write that goes straight to the log and may draw random numbers: the secret from which those follow. It is 0 for any other
    /// write, and before typed format 3. The steps of a commit have seeds of their own.
    /// </summary>
    public UInt128 Seed { get; init; }

    /// <summary>
    /// For a commit: the result that the steps had on their draft (the transaction's private copy of the database), which each member has
    /// to reproduce. Null for other writes, and for commits that release 0.6.0 has written.
    /// </summary>
    public DraftResult? Draft { get; init; }

    /// <summary>
    /// For a commit that is too large for one log entry: the stored parts that hold its steps, in place of <see cref="Steps"/>. Null for
    /// any other write.
    /// </summary>
    public Upload? Upload { get; init; }

    /// <summary>True for a commit that would leave the database as it is, because it has no steps or has changed no row.</summary>
    public bool ChangesNothing => Steps is [] || Draft is { Rows: [] };

    /// <summary>True for a commit that drops or alters an existing table, as migrations do.</summary>
    public bool AltersTables => ChangesSchema && Draft is { DigestChange: not 0 } && Steps.Any(static s => TableChange().IsMatch(s.Sql));

    /// <summary>
    /// Builds the commit of a transaction: the request with which members repeat the writes of its finished draft, its private copy of the
    /// database. It has no steps if nothing was written. The caller holds the draft's mutex.
    /// </summary>
    /// <param name="draft">The draft on which the transaction has run.</param>
    /// <param name="maxBytes">
    /// The size of the largest log entry. The changed rows are left out if the commit would exceed it with them.
    /// </param>
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">All members would have to repeat a slow regular expression.</exception>
    public static WriteRequest CommitOf(Draft draft, int maxBytes)
    {
        if (draft.Log.Entries is [])
        {
            return new([]);
        }

        Step[]? rows = draft.CollectRows()?.Select(StepOf).ToArray();
        WriteRequest commit = new([.. draft.Log.Entries.Select(StepOf)])
        {
            FollowsSqlite = draft.FollowsSqlite,
            ChangesSchema = draft.Log.Entries.Any(static entry => entry.ChangesSchema),
            Draft = new(SqliteLibrary.Version, draft.ComputeDigestChange()) { Rows = rows, IsSlow = draft.Cost.IsSlow },
        };
        if (rows is not null && commit.FitsIn(maxBytes - EnvelopeBytes))
        {
            return commit;
        }

        if (!draft.IsUnlimited && draft.Cost.TimeOfSlowMatches > MaxRepeatedBacktracking)
        {
            throw ResultCodes.ExceptionOf(
                ResultCodes.Error, $"every node would have to repeat a regular expression that took over 1 s. {RegexpFunction.Advice}");
        }

        return commit with { Draft = commit.Draft with { Rows = null } };
    }

    /// <summary>
    /// Runs the write's steps on a member's connection or on a draft (a private copy of the database). A commit has to reproduce the result
    /// that it had on its own node; any other write returns the results of its steps. The caller undoes the changes if the verdict is
    /// <see cref="Verdict.Failed"/>.
    /// </summary>
    /// <param name="session">A member's session within a command, or a draft.</param>
    /// <param name="uploaded">The steps of the write's <see cref="Upload"/>, if it has one.</param>
    public Outcome RunOn(WriteSession session, IEnumerable<Step>? uploaded = null)
    {
        if (ChangesSchema)
        {
            session.AllowSchemaChanges();
        }

        session.FollowsSqlite = FollowsSqlite;
        session.Counters = Counters;
        if (Draft is not null)
        {
            // The draft has already enforced the limit on SQLite's steps, without counting those for the size of the values.
            session.IsUnlimited |= FollowsSqlite;
            Draft.Reproduce(uploaded ?? Steps, session);
            return new(Verdict.Done);
        }

        session.UseSeed(Seed);
        return RunSteps(session);
    }

    /// <summary>
    /// Runs the steps of a write that brings no result to reproduce, such as one outside of a transaction, up to the first SQL error, and
    /// checks the deferred foreign keys. It continues after an unexpected number of changed rows, so that a client which tolerates such
    /// conflicts learns of all at once.
    /// </summary>
    private Outcome RunSteps(WriteSession session)
    {
        List<StepResult> results = [];
        bool hasFailed = false;
        foreach (Step step in Steps)
        {
            StepResult result = step.RunOn(session, results, isKnownValid: Schema is not null);
            results.Add(result);
            hasFailed |= step.HasFailed(result);
            if (result.Error is not null)
            {
                break;
            }
        }

        if (!hasFailed && session.Database.HasDeferredViolations)
        {
            results[^1] = new(0, []) { Error = (ResultCodes.ForeignKey, ResultCodes.ForeignKeyViolation().Message) };
            session.Counters = session.Counters with { Changes = 0 };
            hasFailed = true;
        }

        // A transaction of release 0.6.0 has its results already.
        return new(hasFailed ? Verdict.Failed : Verdict.Done)
        {
            Results = hasFailed || Steps is [{ Context: null }, ..] ? [.. results] : [],
            Counters = session.Counters,
        };
    }

    /// <summary>True if the encoded request has at most so many bytes. A cheap upper bound spares most requests the exact count.</summary>
    private bool FitsIn(int bytes) => WriteFormat.MaxBytesOf(this) <= bytes || CountBytes() <= bytes;

    /// <summary>Matches SQL that drops or alters a table.</summary>
    [GeneratedRegex(@"\b(DROP|ALTER)\s+TABLE\b", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex TableChange();

    /// <summary>
    /// Converts a statement that a transaction has run on its own node into a step of its commit. The step keeps the time and the random
    /// seed, so that members get the same result.
    /// </summary>
    private static Step StepOf(DraftLog.Entry entry) =>
        new(entry.Sql, Array.ConvertAll(entry.Names, static name => name ?? ""), entry.Values) { Context = entry.Context };

    /// <summary>Converts one changed row into a step with positional parameters, which must change exactly one row.</summary>
    private static Step StepOf(RowChange row) =>
        new(row.Sql, Array.ConvertAll(row.Values, static _ => ""), row.Values) { ExpectsOneRow = true };
}
