using System.Diagnostics.CodeAnalysis;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Protocol;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Plans;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// A write outside of a transaction. A portable one goes straight to the log, and any other becomes a transaction of its own. If its cost
/// is unknown, it first has a trial on a draft without the write lock, so that one which never ends holds up nobody but its caller.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal sealed class AutocommitWrite(ReplicatedConnection connection, DatabaseClient client, WriteRequest write, Call call)
{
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
            if (client.NeedsParts(write) || Array.Exists(write.Steps, step => connection.Client.Affects(step.Sql)))
            {
                return await RunWithTrialAsync().ConfigureAwait(false);
            }

            if (client.Classifier.TryClassify(write.Steps, client.Queue.Views) is { } local
                && await RunAsync(local).ConfigureAwait(false) is { Verdict: not Verdict.SchemaChanged } outcome)
            {
                return outcome;
            }

            ClientView view = await client.OpenViewAsync(call).ConfigureAwait(false);
            if (client.Classifier.TryClassify(write.Steps, view) is { } current
                && await RunAsync(current).ConfigureAwait(false) is { Verdict: not Verdict.SchemaChanged } retried)
            {
                return retried;
            }

            return await RunWithTrialAsync().ConfigureAwait(false);
        }
        catch (QueryFailedException e)
        {
            // Callers expect the exception of a write, which tells them that nothing is applied.
            throw new ProposalFailedException(new NotLeader(NodeId.None, null) { Reason = e.Answer.Reason });
        }
    }

    private ValueTask<Outcome> RunAsync(WriteClassifier.Result plan) => plan.Kind switch
    {
        // Start-up code writes under the lock, so that the next node's can wait for a commit that is still on its way.
        WriteKind.Portable when client.Startup is null => SendAsync(plan.Schema),
        WriteKind.Portable or WriteKind.NeedsDraft => RunUnderLockAsync(trial: null),
        _ => RunWithTrialAsync(),
    };

    // A member of release 0.6.0 would ignore the schema, and apply what the others refuse.
    private ValueTask<Outcome> SendAsync(ulong schema) =>
        client.WriteAsync(client.HasCurrentVersion ? write with { FollowsSqlite = true, Schema = schema } : write, call);

    private async ValueTask<Outcome> RunWithTrialAsync()
    {
        // Read before the barrier, so that the view has all the writes that it counts.
        (StoredQueue, long) state = StateNow();
        ClientView view = await client.OpenViewAsync(call, connection.Client.Functions.Signature, isForDraft: true).ConfigureAwait(false);
        Attempt trial = RunTrial(view) with { State = state };

        // The view was current, so an outcome that changes nothing is as final as the answer to a query.
        return trial.Commit is null ? Accept(trial) : await RunUnderLockAsync(trial).ConfigureAwait(false);
    }

    private Attempt RunTrial(ClientView view)
    {
        try
        {
            lock (view.Session.Gate)
            {
                view.Watch(call.Token);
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

    private async ValueTask<Outcome> RunUnderLockAsync(Attempt? trial)
    {
        TimeSpan timeOfTrial = call.Elapsed;
        using ReplicatedTransaction transaction =
            await ReplicatedTransaction.BeginAsync(connection, client, call.Restart(call.Limit)).ConfigureAwait(false);

        // This member has applied all writes before the turn, but perhaps not the commits within that.
        Attempt? current = trial is not null && trial.State == StateNow() && !transaction.FollowsCommits ? trial : null;
        Attempt attempt = current ?? transaction.UseDraft(RunOn, timeOfTrial, call.Token);
        if (attempt.Commit is { } commit)
        {
            call.Token.ThrowIfCancellationRequested();
            DraftEnd end = current is null ? DraftEnd.Commit : DraftEnd.CommitOfTrial;
            await transaction.SendAsync(commit, end, call, timeOfTrial).ConfigureAwait(false);
        }

        return Accept(attempt);
    }

    private Outcome Accept(Attempt attempt)
    {
        connection.Client.Temporary = attempt.Temporary ?? connection.Client.Temporary;
        return attempt.Outcome;
    }

    private Attempt RunOn(Draft draft)
    {
        draft.Begin(followsSqlite: client.HasCurrentVersion);
        Array.ForEach(write.Steps, step => draft.Adopt(connection.Client, step.Sql));
        Outcome outcome = (write with { FollowsSqlite = draft.FollowsSqlite }).RunOn(draft);
        if (outcome.Verdict == Verdict.Failed)
        {
            return new(outcome, Commit: null);
        }

        TemporaryObjects? temporary = draft.Finish();
        WriteRequest commit = WriteRequest.CommitOf(draft, client.Link.Settings.MaxEntrySize);
        return new(outcome, commit.ChangesNothing ? null : commit) { Temporary = temporary };
    }

    /// <summary>A value that stays the same for as long as this member's data does.</summary>
    private (StoredQueue, long) StateNow()
    {
        StoredQueue queue = client.Queue;
        return (queue, queue.Writes);
    }

    /// <summary>One run of the write on a draft. It has no commit if it has failed, or has changed nothing.</summary>
    private sealed record Attempt(Outcome Outcome, WriteRequest? Commit)
    {
        /// <summary>For a trial, the <see cref="StateNow"/> that it has run on.</summary>
        public (StoredQueue, long) State { get; init; }

        /// <summary>What the connection has once it is applied; null if it has failed.</summary>
        public TemporaryObjects? Temporary { get; init; }
    }
}
