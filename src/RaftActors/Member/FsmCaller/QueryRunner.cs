using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Holds reads until their read index is applied, and then runs them or passes them to the <see cref="StoreQueries"/>. It is a part of the
/// <see cref="MachineCaller"/>, and runs in its mailbox.
/// </summary>
internal sealed class QueryRunner(CallerContext context, GuardedMachine machine, StoredState stored)
{
    /// <summary>The reads that cannot run yet, usually because their index is not applied, in the order of their arrival.</summary>
    private readonly List<RunReads> _waiting = [];

    /// <summary>Schedules the queries of a state on disk, which may move to threads of their own. Null for a state in memory.</summary>
    public StoreQueries? OfStore => machine.Store is null ? null : field ??= new(context, machine, stored);

    /// <summary>
    /// Runs one read on the state machine's own thread, and records its answer; the caller then delivers it with
    /// <see cref="ClientAnswers.Deliver"/>. A read whose client has gone is not run, and one on a failed state machine is refused. A
    /// barrier, which only waits for its index, needs no query. An operator's SQL is not supported on this path.
    /// </summary>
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
            ReadOnlyMemory<byte> result = read.IsBarrier ? default : machine.Instance.Query(read.Request);
            read.AnswerForLater(new ReadCompleted(result, machine.Applied));
        }
        catch (Exception e)
        {
            // A query changes nothing, so its failure concerns only its client.
            read.AnswerForLater(
                new ReadFailed($"the query failed: {machine.Explain(e)}", machine.Leadership.Now.Leader, StorageTrouble.IsFull(e)));
        }
    }

    /// <summary>Runs reads at once if their index is applied, and otherwise keeps them until it is.</summary>
    public void Submit(RunReads reads)
    {
        if (TryRun(reads))
        {
            return;
        }

        if (stored.LacksSchema)
        {
            // Timed-out reads are dropped, because a member that nobody has added yet may wait for the schema forever.
            _waiting.RemoveAll(static held => Array.TrueForAll(held.Reads, static read => read.IsAnswered));
        }

        _waiting.Add(reads);
    }

    /// <summary>
    /// Runs the reads that a batch of entries has made due. Queries see only what a store has committed, so its open transaction is
    /// committed first if any read is due.
    /// </summary>
    public void OnBatchEnded()
    {
        if ((_waiting.Count > 0 && _waiting.Exists(MayRun)) || OfStore is { HasDue: true })
        {
            stored.CommitHeld();
        }

        RunHeld();
    }

    /// <summary>Runs the waiting reads whose index is applied. After a failure of the state machine, it refuses all of them.</summary>
    public void RunHeld()
    {
        if (_waiting.Count > 0)
        {
            _waiting.RemoveAll(TryRun);
        }
    }

    /// <summary>Fails all reads that have not been answered, because the stream stops.</summary>
    public void AbandonHeld()
    {
        OfStore?.Abandon();
        foreach (PendingRead read in _waiting.SelectMany(static held => held.Reads))
        {
            read.Abandon("the stream has stopped", RefusalCode.Stopping);
        }
    }

    /// <summary>
    /// Computes the state hash for a status: the runtime's digest if that was asked for and is ready at once, and otherwise the state
    /// machine's own hash. If hashing throws, the result is 0, because a status request must not stop a member.
    /// </summary>
    public ulong HashFor(PendingStatus request)
    {
        try
        {
            if (request.WantsDigest && machine.Typed is { CanDigest: true } typed)
            {
                ValueTask<ulong> digest = typed.DigestAsync(machine.Ending);
                if (digest.IsCompletedSuccessfully)
                {
                    return digest.Result;
                }
            }

            return machine.Instance.StateHash();
        }
        catch (Exception e)
        {
            request.HashFailure = e;
            return 0;
        }
    }

    /// <summary>
    /// True if the reads need not wait: their index is applied and the state may be read, or the state machine has failed, so that they are
    /// refused.
    /// </summary>
    private bool MayRun(RunReads reads) =>
        machine.HasFailed || (machine.Mode.MayRead && machine.Applied >= reads.Index && !MustWaitForSchema(reads));

    /// <summary>
    /// True if the reads include a query of the application while a new state on disk has no schema yet. Such a query would find no tables.
    /// </summary>
    private bool MustWaitForSchema(RunReads reads) => stored.LacksSchema
        && Array.Exists(reads.Reads, static read => !read.IsBarrier && !read.Request.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span));

    /// <summary>Runs and answers reads, or hands them to the store's query scheduler. Returns false if they still have to wait.</summary>
    private bool TryRun(RunReads due)
    {
        if (!MayRun(due))
        {
            return false;
        }

        bool isTakenByStore = OfStore?.TryAdd(due.Reads) == true;
        if (!isTakenByStore)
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
