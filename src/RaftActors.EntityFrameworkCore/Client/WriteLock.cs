using System.Diagnostics;
using RaftActors.Configuration;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Threads;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// This node's hold on the database's write lock, for a transaction or a migration. It is renewed in the background. Safety does not depend
/// on that: a write with its ticket is refused once the ticket has been evicted.
/// </summary>
internal sealed class WriteLock : IDisposable
{
    private static readonly AsyncLocal<WriteLock?> Migrating = new();
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(10);

    // Less than the default timeout of those who wait, so that only the idle transaction fails.
    private static readonly TimeSpan MaxIdle = TimeSpan.FromSeconds(20);

    private readonly DatabaseClient _client;
    private readonly FifoGate.Pass _pass;
    private readonly string _owner;
    private readonly long _ticket = Random.Shared.NextInt64(1, long.MaxValue);
    private long _usedAt;
    private volatile bool _isMigration;
    private volatile string? _whyLost;
    private int _hasLeft;
    private PartSender? _parts;

    // Set only for the start-up lock, whose holder decides by itself when it hangs.
    private Func<TimeSpan, string?>? _whyHung;

    private WriteLock(DatabaseClient client, FifoGate.Pass pass, string owner) => (_client, _pass, _owner) = (client, pass, owner);

    /// <summary>The transactions and writes within a migration take turns here, as they would on one file.</summary>
    public FifoGate Inner { get; } = new();

    /// <summary>Gets the reason, on any thread.</summary>
    public Action<string>? OnLost { get; set; }

    /// <summary>Why it was not granted, and its transaction can only read; null if it was.</summary>
    public ProposalFailedException? Refusal { get; private init; }

    /// <summary>False once it is released, or this node has learned that it was lost.</summary>
    public bool IsHeld => Volatile.Read(ref _hasLeft) == 0;

    public static TimeSpan RenewalInterval(StreamSettings settings) => settings.ElectionTimeoutMax / 8;

    /// <summary>How long a head may be silent: for a transaction, longer than an election. The shared turn loses only its place.</summary>
    public static TimeSpan PatienceWith(Turn head, StreamSettings settings) =>
        head.Ticket == Turn.Shared ? RenewalInterval(settings) / 2 : settings.ElectionTimeoutMax * 1.5;

    /// <summary>The lock of the migration within which this code runs, as seeding through another context does; or null.</summary>
    public static WriteLock? OfMigration(DatabaseClient client) =>
        Migrating.Value is { _isMigration: true } held && held._client == client ? held : null;

    /// <summary>Runs work that no other writer may interleave with, however long it takes. Its transactions commit one by one.</summary>
    public static async ValueTask<T> MigrateAsync<T>(DatabaseClient client, string owner, Call call, Func<ValueTask<T>> work)
    {
        if (OfMigration(client) is not null)
        {
            return await work().ConfigureAwait(false);
        }

        using IDisposable? migration = client.Startup?.BeginMigration();
        using WriteLock held = await AcquireAsync(client, owner, call.Restart(Call.Unlimited)).ConfigureAwait(false);
        (held._isMigration, Migrating.Value) = (true, held);
        return await work().ConfigureAwait(false);
    }

    /// <summary>Takes the lock of <see cref="OwnDatabases.Startup"/>.</summary>
    /// <param name="client">That database.</param>
    /// <param name="whyHung">Asked while others wait, with the time that they have waited. Any answer but null ends the hold.</param>
    /// <param name="call">The call that waits.</param>
    public static async ValueTask<WriteLock> ForStartupAsync(DatabaseClient client, Func<TimeSpan, string?> whyHung, Call call)
    {
        WriteLock held = await AcquireAsync(client, nameof(StartupLock), call).ConfigureAwait(false);
        held._whyHung = whyHung;
        return held;
    }

    /// <summary>
    /// While the stream takes no writes, a transaction runs without the lock. Some applications open one for every query.
    /// </summary>
    /// <param name="client">The database.</param>
    /// <param name="owner">The name of the context, for health and the log.</param>
    /// <param name="call">The call that waits.</param>
    public static async ValueTask<WriteLock> ForTransactionAsync(DatabaseClient client, string owner, Call call)
    {
        try
        {
            return await AcquireAsync(client, owner, call).ConfigureAwait(false);
        }
        catch (ProposalFailedException e) when (e.Answer is ProposalRefused { Code: RefusalCode.ReadOnly or RefusalCode.DiskFull })
        {
            return new WriteLock(client, new(client.Transactions), owner) { Refusal = e, _hasLeft = 1 };
        }
    }

    /// <summary>Restarts the time for which the holder has been idle.</summary>
    /// <param name="expected">How long its next statement is known to need. The idle time begins after that.</param>
    public void NoteUse(TimeSpan expected = default) =>
        Volatile.Write(ref _usedAt, Stopwatch.GetTimestamp() + (long)(expected.TotalSeconds * Stopwatch.Frequency));

    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The lock is lost, and nothing was written.</exception>
    public async ValueTask<Outcome> WriteAsync(WriteRequest write, Call call)
    {
        if (Refusal is not null)
        {
            throw Refusal;
        }

        // From here on the commit ends the hold, and its outcome alone says whether that was lost before.
        if (!write.KeepsLock)
        {
            OnLost = null;
        }

        if (write.Draft is not null && _client.NeedsParts(write))
        {
            _parts ??= new(_client, _ticket, () => NoteUse());
            Upload upload = await _parts.SendAsync(write.Steps, call).ConfigureAwait(false) ?? throw Failures.LockLost(_whyLost);
            write = write with { Steps = [], Upload = upload };

            // Reading the parts takes the members about as long as storing them.
            call = call.Restart(call.Limit + call.Elapsed);
        }

        Outcome outcome = await _client.SendAsync(write with { Ticket = _ticket }, call).ConfigureAwait(false);
        if (outcome.Verdict == Verdict.Done && !write.KeepsLock)
        {
            Volatile.Write(ref _hasLeft, 1);
        }

        return outcome.Verdict == Verdict.Blocked ? throw Failures.LockLost(_whyLost) : outcome;
    }

    public void Dispose()
    {
        _isMigration = false;
        Leave();
    }

    private static async ValueTask<WriteLock> AcquireAsync(DatabaseClient client, string owner, Call call)
    {
        using IDisposable? waiting = client.Startup?.BeginCall();
        WriteLock held = new(client, await client.Transactions.EnterAsync(call).ConfigureAwait(false), owner);
        try
        {
            while (true)
            {
                Outcome joined = await client.SendAsync(new LockRequest(LockAction.Join, new(held._ticket)), call).ConfigureAwait(false);
                if (joined.Verdict == Verdict.Blocked)
                {
                    await client.WaitForTurnAsync(held._ticket, joined.Version, call).ConfigureAwait(false);
                }

                // Otherwise it was evicted before it noticed its turn. The answer counts only until this member has applied the join.
                WriteQueue queue = client.Queue.Published.Queue;
                if ((joined.Verdict == Verdict.Done && queue.Version < joined.Version) || queue.Head.Ticket == held._ticket)
                {
                    held.NoteUse();
                    _ = OwnThread.Run(() => held.Keep(joined.Version));
                    return held;
                }
            }
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    private void Leave()
    {
        if (Interlocked.Exchange(ref _hasLeft, 1) == 0)
        {
            _client.Post(LockAction.Leave, new(_ticket));
        }

        _pass.Dispose();
    }

    // On a thread of its own, because blocking callers that wait for this very lock may exhaust the pool.
    private void Keep(long version)
    {
        long start = Stopwatch.GetTimestamp();
        TimeSpan aloneUntil = TimeSpan.Zero;
        string? warning = null;
        while (!_pass.Ended.Wait(RenewalInterval(_client.Link.Settings)))
        {
            WriteQueue queue = _client.Queue.Published.Queue;
            TimeSpan heldFor = Stopwatch.GetElapsedTime(start);
            aloneUntil = queue.Turns.Length > 1 || _pass.HasFollowers ? aloneUntil : heldFor;
            TimeSpan waited = heldFor - aloneUntil;
            bool isIdle = IsIdle();
            if (_client.HasStopped)
            {
                Lose("this node's member has stopped");
            }
            else if (queue.Version >= version && !queue.Has(_ticket))
            {
                Lose(Failures.Evicted);
            }
            else if (isIdle && waited > MaxIdle)
            {
                Lose($"it has held up other writers for {MaxIdle.TotalSeconds} s without finishing a statement. Keep transactions short");
            }
            else if (waited > TimeSpan.Zero && _whyHung?.Invoke(waited) is { } why)
            {
                Lose(why);
            }
            else if (!isIdle || waited > TimeSpan.Zero)
            {
                _client.Post(LockAction.Renew, new(_ticket));
            }

            if (warning is null && waited > WarnAfter)
            {
                _client.Link.ClientWarning = warning = DescribeDelay();
            }
        }

        if (warning is not null)
        {
            _client.Link.ClientWarning = null;
        }
    }

    private bool IsIdle()
    {
        if (_isMigration)
        {
            // Without the start-up lock, nothing tells a seeding that hangs from a long statement.
            return _client.Startup?.IsStalled(MaxIdle) == true;
        }

        return _whyHung is null && Stopwatch.GetElapsedTime(Volatile.Read(ref _usedAt)) > MaxIdle;
    }

    private string DescribeDelay()
    {
        if (_whyHung is not null)
        {
            return "the start-up code of this node has held up that of other nodes for over 10 s";
        }

        return $"a {(_isMigration ? "migration" : "transaction")} of {_owner} on this node has held up all other writers for over 10 s";
    }

    private void Lose(string why)
    {
        _whyLost = why;
        if (OnLost is { } onLost)
        {
            StoreQueryLogLines.TransactionEnded(_client.Log, _client.Name, _owner, why);
            onLost(why);
        }

        Leave();
    }
}
