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
        if (MayRun(reads))
        {
            Run(reads.Reads);
            return;
        }

        if (stored.LacksSchema)
        {
            // A member that nobody has added yet may wait for the schema for ever.
            _held.RemoveAll(static held => Array.TrueForAll(held.Reads, static read => read.IsAnswered));
        }

        _held.Add(reads);
    }

    /// <summary>Queries see only what the store has committed.</summary>
    public void OnBatchEnded()
    {
        if ((_held.Count > 0 && _held.Exists(MayRun)) || OfStore is { HasDue: true })
        {
            stored.CommitHeld();
        }

        RunHeld();
    }

    /// <summary>More is applied, or the state machine has failed.</summary>
    public void RunHeld()
    {
        for (int i = 0; i < _held.Count;)
        {
            if (MayRun(_held[i]))
            {
                Run(_held[i].Reads);
                _held.RemoveAt(i);
            }
            else
            {
                i++;
            }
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

    /// <summary>Looking at a stream never stops it: a hash that throws is reported as 0.</summary>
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

    private bool MayRun(RunReads reads) => machine.HasFailed || (machine.Applied >= reads.Index && !AwaitsSchema(reads));

    /// <summary>A new stream has a leader before it has a schema, and the application's queries would find no tables.</summary>
    private bool AwaitsSchema(RunReads reads) => stored.LacksSchema
        && Array.Exists(reads.Reads, static read => !read.IsBarrier && !read.Request.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span));

    private void Run(PendingRead[] reads)
    {
        if (OfStore?.TryAdd(reads) == true)
        {
            return;
        }

        foreach (PendingRead read in reads)
        {
            RunPlain(machine, read);
        }

        ClientAnswers.Deliver(reads, context.Link.Gate.Clients);
    }
}
