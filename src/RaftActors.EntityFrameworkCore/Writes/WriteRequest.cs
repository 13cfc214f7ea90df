using System.Text.RegularExpressions;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>Steps that are applied together or not at all.</summary>
internal sealed partial record WriteRequest(Step[] Steps) : Request
{
    /// <summary>More than a ticket and the envelope of a command add to a request's own bytes.</summary>
    public const int EnvelopeBytes = 256;

    private static readonly TimeSpan MaxRepeatedBacktracking = TimeSpan.FromSeconds(1);

    /// <summary>It is applied only if this is the head of the <see cref="WriteQueue"/>.</summary>
    public long Ticket { get; init; } = Turn.Shared;

    /// <summary>The ticket stays the head afterwards.</summary>
    public bool KeepsLock { get; init; }

    /// <summary>It was blocked before, and is counted in the shared turn.</summary>
    public bool HasWaited { get; init; }

    /// <summary>Only for steps that have run in a transaction, because these have no limit on their work.</summary>
    public bool ChangesSchema { get; init; }

    /// <inheritdoc cref="Session.FollowsSqlite"/>
    public bool FollowsSqlite { get; init; }

    /// <inheritdoc cref="Session.Counters"/>
    public (long Changes, long LastRowid) Counters { get; init; }

    /// <summary>
    /// For a write that has not run on a draft: the hash of the schema for which its node has found it to be portable. It is applied only
    /// on that schema.
    /// </summary>
    public ulong? Schema { get; init; }

    /// <summary>For a commit, unless release 0.6.0 has written it.</summary>
    public DraftResult? Draft { get; init; }

    /// <summary>For a commit that is too large for one entry: the parts that hold its steps. It then has none of its own.</summary>
    public Upload? Upload { get; init; }

    /// <summary>It is a commit that would leave the database as it is.</summary>
    public bool ChangesNothing => Steps is [] || Draft is { Rows: [] };

    /// <summary>It is a commit that drops or alters a table which exists, as migrations do.</summary>
    public bool AltersTables => ChangesSchema && Draft is { DigestChange: not 0 } && Steps.Any(static s => TableChange().IsMatch(s.Sql));

    /// <summary>The request that repeats the writes of a finished draft. The caller holds its gate.</summary>
    /// <param name="draft">The draft.</param>
    /// <param name="maxBytes">The size of the largest entry. The changed rows are left out if they would exceed it.</param>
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
        int room = maxBytes - EnvelopeBytes;
        if (rows is not null && (WriteFormat.MostBytesOf(commit) <= room || commit.CountBytes() <= room))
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

    /// <summary>Within a command or a draft, which the caller undoes if the outcome is <see cref="Verdict.Failed"/>.</summary>
    /// <param name="session">The session.</param>
    /// <param name="uploaded">The steps of its <see cref="Upload"/>, if it has one.</param>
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
            // The draft has counted the steps, and has left out those for the size of the values.
            session.IsUnlimited |= FollowsSqlite;
            Draft.Reproduce(uploaded ?? Steps, session);
            return new(Verdict.Done);
        }

        List<StepResult> results = [];
        bool hasFailed = false;

        // It goes on after an unexpected number of rows, so that a client which tolerates those learns of all at once.
        for (int i = 0; i < Steps.Length && results is not [.., { Error: not null }]; i++)
        {
            results.Add(Steps[i].RunOn(session, results, isKnownValid: Schema is not null));
            hasFailed |= Steps[i].HasFailed(results[i]);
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

    [GeneratedRegex(@"\b(DROP|ALTER)\s+TABLE\b", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex TableChange();

    private static Step StepOf(DraftLog.Entry entry) =>
        new(entry.Sql, Array.ConvertAll(entry.Names, static name => name ?? ""), entry.Values) { Context = entry.Context };

    private static Step StepOf(RowChange row) =>
        new(row.Sql, Array.ConvertAll(row.Values, static _ => ""), row.Values) { ExpectsOneRow = true };
}
