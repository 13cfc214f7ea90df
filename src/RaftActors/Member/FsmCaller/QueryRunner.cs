using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Holds reads until their index is applied, and then runs them or passes them to the <see cref="StoreQueries"/>.</summary>
internal sealed class QueryRunner(CallerContext context, GuardedMachine machine, StoredState stored)
{
    private readonly List<RunReads> _held = [];

    /// <summary>Null for a state in memory.</summary>
    public StoreQueries? OfStore => machine.Store is null ? null : field ??= new(context, machine, stored);

    public static void RunPlain(GuardedMachine machine, PendingRead read)
    {
        if (!read.TryStart())
        {
            return;
        }

        if (machine.HasFailed)
        {
            read.Abandon("the state machine has failed", RefusalCode.StateMachineFailed);
            return;
        }

        if (read.OfOperator is { } query)
        {
            query.Rejection = OperatorQuery.NotSupported;
            read.AnswerForLater(new ReadCompleted(default, machine.Applied));
            return;
        }

        machine.Calls.Begin(read);
        try
        {
            read.AnswerForLater(new ReadCompleted(read.IsBarrier ? default : machine.Instance.Query(read.Request), machine.Applied));
        }
        catch (Exception e)
        {
            // A query changes nothing, so its failure concerns only its client.
            read.AnswerForLater(
                new ReadFailed($"the query failed: {machine.Explain(e)}", machine.Leadership.Now.Leader, StorageTrouble.IsFull(e)));
        }
    }

    public void Submit(RunReads reads)
    {
        if (TryRun(reads))
        {
            return;
        }

        if (stored.LacksSchema)
        {
            // Timed-out reads are dropped, because a member that nobody has added yet may wait for the schema forever.
            _held.RemoveAll(static held => Array.TrueForAll(held.Reads, static read => read.IsAnswered));
        }

        _held.Add(reads);
    }

    /// <summary>Runs the reads that are due. Queries see only what a store has committed, so its transaction is committed first.</summary>
    public void OnBatchEnded()
    {
        if ((_held.Count > 0 && _held.Exists(MayRun)) || OfStore is { HasDue: true })
        {
            stored.CommitHeld();
        }

        RunHeld();
    }

    /// <summary>Runs the held reads whose index is applied. After a failure it refuses all of them.</summary>
    public void RunHeld()
    {
        if (_held.Count > 0)
        {
            _held.RemoveAll(TryRun);
        }
    }

    public void AbandonHeld()
    {
        OfStore?.Abandon();
        foreach (PendingRead read in _held.SelectMany(static held => held.Reads))
        {
            read.Abandon("the stream has stopped", RefusalCode.Stopping);
        }
    }

    /// <summary>The state hash for a status. If hashing throws, the result is 0, because a status request must not stop a member.</summary>
    public ulong HashFor(PendingStatus request)
    {
        try
        {
            return request.WantsDigest && machine.Typed is { CanDigest: true } typed
                && typed.DigestAsync(machine.Ending) is { IsCompletedSuccessfully: true } digest
                ? digest.Result
                : machine.Instance.StateHash();
        }
        catch (Exception e)
        {
            request.HashFailure = e;
            return 0;
        }
    }

    private bool MayRun(RunReads reads) =>
        machine.HasFailed || (machine.Mode.MayRead && machine.Applied >= reads.Index && !AwaitsSchema(reads));

    /// <summary>True for the application's queries while a new stream has a leader but no schema. They would find no tables.</summary>
    private bool AwaitsSchema(RunReads reads) => stored.LacksSchema
        && Array.Exists(reads.Reads, static read => !read.IsBarrier && !read.Request.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span));

    private bool TryRun(RunReads due)
    {
        if (!MayRun(due))
        {
            return false;
        }

        if (OfStore?.TryAdd(due.Reads) != true)
        {
            foreach (PendingRead read in due.Reads)
            {
                RunPlain(machine, read);
            }

            ClientAnswers.Deliver(due.Reads, context.Link.Gate.Clients);
        }

        return true;
    }
}
