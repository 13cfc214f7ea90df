using RaftActors.Features.Keys;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Threads;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>The state machine's part of a purge, in short steps between which batches are applied. It changes no replicated state.</summary>
internal sealed class StatePurge(CallerContext context, GuardedMachine machine, MachineFeatures features, StoredState stored)
{
    private const int RecordsInStep = 2000;

    private IPurgeableStore? _running;

    private IPurgeableStore? Store => machine.Store?.Queries as IPurgeableStore;

    public void Take(PendingStoreSurvey request)
    {
        bool isDeleting = false;
        string? failure = machine.HasFailed ? "it has stopped" : Try(() => isDeleting = !stored.LacksSchema && Store?.IsDeleting == true);
        request.Answer(failure is not null ? null : new(
            isDeleting,
            HasOtherEngine: machine.Store is not null && Store is null,
            HasKeys: features.State.Tables?.Get<IdempotencyTable>().IsEmpty == false));
    }

    public void Take(PendingStatePurge request)
    {
        if (request.IsAnswered || machine.HasFailed)
        {
            request.Answer("the state machine has stopped");
            return;
        }

        bool isFirstStep = request.Begin();
        features.State.Tables?.Get<ReaderTable>().Events.ForgetUpTo(request.UpTo);
        bool hasMore = stored.DeleteGarbage(RecordsInStep);
        features.Publish();
        string? failure = machine.HasFailed ? null : Try(() => hasMore |= Store?.MergeIndexes(isFirstStep) == true);
        if (failure is not null)
        {
            request.Answer(failure);
        }
        else if (hasMore || machine.HasFailed)
        {
            context.Self.Tell(request);
        }
        else if (request.IsOfRecordsOnly || Store is not { } store)
        {
            request.Answer(null);
        }
        else if ((_running is null ? Try(store.BeginPurge) : "another purge is running") is { } why)
        {
            request.Answer(why);
        }
        else
        {
            _running = store;
            if (machine.Typed!.MayUseThreads)
            {
                _ = OwnThread.Run(() => Run(store, request));
            }
            else
            {
                Run(store, request);
            }
        }
    }

    public void Take(Ran ran)
    {
        (IPurgeableStore store, _running) = (_running!, null);
        ran.Request.Answer(
            machine.HasFailed || store != Store ? "the state has failed or was replaced meanwhile" : ran.Failure ?? Try(store.EndPurge));
    }

    private void Run(IPurgeableStore store, PendingStatePurge request) => context.Self.Tell(new Ran(request, Try(store.RunPurge)));

    private static string? Try(Action step) => Try(() =>
    {
        step();
        return null;
    });

    // The engine records what concerns more than this purge, and the caller looks at that after each message.
    private static string? Try(Func<string?> step)
    {
        try
        {
            return step();
        }
        catch (Exception e)
        {
            return e.FullMessage();
        }
    }

    /// <summary>The part on another thread has ended.</summary>
    internal sealed record Ran(PendingStatePurge Request, string? Failure);
}
