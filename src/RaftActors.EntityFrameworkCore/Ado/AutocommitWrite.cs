using System.Diagnostics.CodeAnalysis;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Protocol;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Plans;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// Carries out one write outside of a transaction. A portable write (cheap, and with the same result on every version of SQLite) goes
/// straight to the log, and any other becomes a transaction of its own. If its cost is unknown, it first has a trial run on a draft (a
/// private copy of the database) without the write lock, so that one which never ends holds up nobody but its caller.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class AutocommitWrite(ReplicatedConnection connection, DatabaseClient client, WriteRequest write, CallContext call)
{
    /// <summary>
    /// Carries out the write, in the cheapest way that is safe. To choose that way, it classifies the write (portable, in need of a draft,
    /// or of unknown cost) on the local replica, and again after a read barrier if that fails or the schema has changed. A large write, one
    /// that depends on the connection's state, and one that cannot be classified first get a trial run on a private copy of the database.
    /// Within a migration, the write runs under the lock at once.
    /// </summary>
    /// <returns>An outcome that is <see cref="Verdict.Done"/> or <see cref="Verdict.Failed"/>.</returns>
    public async ValueTask<Outcome> RunAsync()
    {
        try
        {
            // A migration has the lock already, and no limit on its time.
            if (client.Lock.IsInMigration)
            {
                return await RunUnderLockAsync(trial: null).ConfigureAwait(false);
            }

            // Only a commit can be sent in parts, and its trial shows how long it will need the lock.
            if (client.NeedsParts(write) || Array.Exists(write.Steps, step => connection.ClientState.Affects(step.Sql)))
            {
                return await RunWithTrialAsync().ConfigureAwait(false);
            }

            if (client.Classifier.TryClassify(write.Steps, client.Queue.Views) is { } local)
            {
                Outcome outcome = await RunAsync(local).ConfigureAwait(false);
                if (outcome.Verdict != Verdict.SchemaChanged)
                {
                    return outcome;
                }
            }

            ClientView view = await client.OpenViewAsync(call).ConfigureAwait(false);
            if (client.Classifier.TryClassify(write.Steps, view) is { } current)
            {
                Outcome outcome = await RunAsync(current).ConfigureAwait(false);
                if (outcome.Verdict != Verdict.SchemaChanged)
                {
                    return outcome;
                }
            }

            return await RunWithTrialAsync().ConfigureAwait(false);
        }
        catch (QueryFailedException e)
        {
            // Callers expect the exception of a write, which tells them that nothing is applied.
            throw new ProposalFailedException(new NotLeader(NodeId.None, null) { Reason = e.Answer.Reason });
        }
    }

    /// <summary>
    /// Runs the write in the way that its classification allows. A portable write (cheap, with the same result on every version of SQLite)
    /// goes straight to the log. Another cheap one runs on a draft, a private copy of the database, under the write lock. One of unknown
    /// cost first has a trial run without that lock.
    /// </summary>
    private ValueTask<Outcome> RunAsync(WriteClassifier.Result plan) => plan.Kind switch
    {
        // Start-up code writes under the lock, so that the next node's can wait for a commit that is still on its way.
        WriteKind.Portable when client.Startup is null => SendAsync(plan.Schema, seed: 0),
        WriteKind.PortableWithSeed when client.Startup is null => SendAsync(plan.Schema, client.NewSeed()),
        WriteKind.Portable or WriteKind.PortableWithSeed or WriteKind.NeedsDraft => RunUnderLockAsync(trial: null),
        _ => RunWithTrialAsync(),
    };

    /// <summary>
    /// Proposes a portable write (cheap, with the same result on every version of SQLite) straight to the log. It carries the hash of the
    /// schema on which it was classified, so that members refuse it on any other. The hash is left out while version 1 of the
    /// commands is in effect, which has none.
    /// </summary>
    private ValueTask<Outcome> SendAsync(ulong schema, UInt128 seed) =>
        client.WriteAsync(client.HasCurrentVersion ? write with { FollowsSqlite = true, Schema = schema, Seed = seed } : write, call);

    /// <summary>
    /// Runs the write as a trial: on a private copy of the current state and without the write lock, so that a write which never ends holds
    /// up no other writer. If it fails or changes nothing, that is its outcome. Otherwise it is committed under the lock.
    /// </summary>
    private async ValueTask<Outcome> RunWithTrialAsync()
    {
        // Read before the barrier, so that the view has all the writes that it counts.
        (StoredQueue, long) state = StateNow();
        string signature = connection.ClientState.Functions.Signature;
        ClientView view = await client.OpenViewAsync(call, signature, isForDraft: true).ConfigureAwait(false);
        Attempt trial = RunTrial(view) with { State = state };

        // The view was current, so an outcome that changes nothing is as final as the answer to a query.
        return trial.Commit is null ? Accept(trial) : await RunUnderLockAsync(trial).ConfigureAwait(false);
    }

    /// <summary>
    /// Makes the trial run of the write on a draft (a private, writable copy) of the view's state. Then it returns the view to its pool,
    /// which discards the changes. If another thread closes the view meanwhile, it throws the error of an aborted read.
    /// </summary>
    private Attempt RunTrial(ClientView view)
    {
        try
        {
            lock (view.Session.Gate)
            {
                view.SetCancellation(call.Token);
                return RunOn(view.TryBeginDraft() ?? throw Failures.ReadEnded(view.WhyClosed!));
            }
        }
        catch (InvalidOperationException) when (view.WhyClosed is { } why)
        {
            throw Failures.ReadEnded(why);
        }
        finally
        {
            view.Return();
        }
    }

    /// <summary>
    /// Commits the write as a transaction of its own, under the write lock. If the data has not changed since the given trial (an earlier
    /// run without the lock, on a private copy), that trial's commit is sent. Otherwise, or without a trial, the write runs on the
    /// transaction's own copy first.
    /// </summary>
    private async ValueTask<Outcome> RunUnderLockAsync(Attempt? trial)
    {
        TimeSpan timeOfTrial = call.Elapsed;
        using ReplicatedTransaction transaction =
            await ReplicatedTransaction.BeginAsync(connection, client, call.Restart(call.Limit)).ConfigureAwait(false);

        // This member has applied all writes before the turn, but perhaps not the commits within that.
        bool isTrialCurrent = trial is not null && trial.State == StateNow() && !transaction.HasEarlierCommits;
        Attempt attempt = isTrialCurrent ? trial! : transaction.UseDraft(RunOn, timeOfTrial, call.Token);
        if (attempt.Commit is { } commit)
        {
            call.Token.ThrowIfCancellationRequested();
            DraftEnd end = isTrialCurrent ? DraftEnd.CommitOfTrial : DraftEnd.Commit;
            await transaction.SendAsync(commit, end, call, timeOfTrial).ConfigureAwait(false);
        }

        return Accept(attempt);
    }

    /// <summary>
    /// Takes this run of the write as the one that counts: gives the connection the temporary tables and other temporary objects that the
    /// run has left, and returns its outcome. After a failed run, the connection keeps those that it had.
    /// </summary>
    private Outcome Accept(Attempt attempt)
    {
        connection.ClientState.Temporary = attempt.Temporary ?? connection.ClientState.Temporary;
        return attempt.Outcome;
    }

    /// <summary>
    /// Runs the write's steps on a draft (a private copy of the database), with the connection's state, and builds the commit with which
    /// all members would repeat them. There is no commit if they fail or change nothing.
    /// </summary>
    private Attempt RunOn(Draft draft)
    {
        draft.Begin(followsSqlite: client.HasCurrentVersion, client.AllowsSeeds);
        Array.ForEach(write.Steps, step => draft.Adopt(connection.ClientState, step.Sql));
        Outcome outcome = (write with { FollowsSqlite = draft.FollowsSqlite }).RunOn(draft);
        if (outcome.Verdict == Verdict.Failed)
        {
            return new(outcome, Commit: null);
        }

        TemporaryObjects? temporary = draft.Finish();
        WriteRequest commit = WriteRequest.CommitOf(draft, client.Link.Settings.MaxEntrySize);
        return new(outcome, commit.ChangesNothing ? null : commit) { Temporary = temporary };
    }

    /// <summary>
    /// Returns a stamp of the local member's data: its state machine's queue object, and its count of writes. Two equal stamps show that no
    /// write was applied between them. That decides whether the result of a trial run without the write lock may still be committed.
    /// </summary>
    private (StoredQueue, long) StateNow()
    {
        StoredQueue queue = client.Queue;
        return (queue, queue.Writes);
    }

    /// <summary>
    /// One run of the write on a draft, a private copy of the database. It has changed nothing for others until its commit is sent.
    /// </summary>
    /// <param name="Outcome">The results for the caller.</param>
    /// <param name="Commit">The request that makes members repeat the run; null if it has failed, or has changed nothing.</param>
    private sealed record Attempt(Outcome Outcome, WriteRequest? Commit)
    {
        /// <summary>
        /// For a trial run without the write lock: a stamp of the member's data from before that run, made of the state machine's queue
        /// object and its count of writes. The trial may be committed only if the stamp is still the same under the lock.
        /// </summary>
        public (StoredQueue, long) State { get; init; }

        /// <summary>
        /// The temporary tables and other objects that the connection has once this attempt is applied; null if it has failed.
        /// </summary>
        public TemporaryObjects? Temporary { get; init; }
    }
}
