using Akka.Persistence.Query;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver.Dossiers;

/// <summary>
/// Uses all that the journal, its snapshot store and its queries offer, on one <see cref="Dossier"/> at a time. Each call goes through any
/// node, and has one right answer.
/// </summary>
internal sealed class Archivists(Cluster cluster, Calm calm)
{
    // Without a majority, a call is repeated for 20 s.
    private static readonly TimeSpan EarliestFailure = TimeSpan.FromSeconds(15);

    private Case? _case;
    private Projection? _projection;
    private int _cases;

    /// <summary>The steady load: one change or one read.</summary>
    public async Task WorkAsync()
    {
        Case open = await OpenAsync();
        await (open.Dossier.Spent == 0 || cluster.Random.Next(2) == 0 ? ChangeAsync(open) : ReadAsync(open));
        await FollowAsync(open);
    }

    /// <summary>While no other work is under way: all events and snapshots are there, and the live query catches up.</summary>
    public Task CheckAsync() => Cluster.RetryAsync("persistent actors do not recover", async () =>
    {
        Case open = await OpenAsync();
        await CallAsync(caller => open.Events.ReplayAsync(caller, 1, long.MaxValue, long.MaxValue));
        await CallAsync(open.Snapshots.CheckAllAsync);
        await Cluster.UntilAsync("a live query is not woken", () =>
        {
            _projection?.Check();
            return Task.FromResult(_projection?.Next is { } next ? $"{_projection} lacks event {next.SequenceNr}" : null);
        });
    });

    /// <summary>Replaces the live query by one that has yet to read its first page.</summary>
    public void FollowAnew()
    {
        if (_case is { } open)
        {
            _projection?.Dispose();
            _projection = null;
            _projection = new Projection(cluster, open.Dossier);
        }
    }

    /// <summary>Begins a new dossier if the content of the last is no longer known, or is large.</summary>
    private async Task<Case> OpenAsync()
    {
        if (_case is { IsUncertain: false, Dossier.Events.Count: < 60 } open && open.Dossier.History == cluster.History)
        {
            return open;
        }

        Case? last = _case;
        _projection?.Dispose();
        (_case, _projection) = (null, null);
        if (last is not null)
        {
            await CloseAsync(last);
        }

        Dossier dossier = new($"dossier/{++_cases}", cluster.History);
        EventWork events = new(cluster, dossier);
        return _case = new(dossier, events, new SnapshotWork(cluster, dossier, events), new QueryWork(cluster, dossier));
    }

    private async Task CloseAsync(Case last)
    {
        using PluginCaller caller = new(NodeProcess.Of(cluster.AnyNode()));
        if (last.Dossier.History != cluster.History)
        {
            await ExpectLostHistoryAsync(last, caller);
        }
        else if (last.Events.Undecided is not [])
        {
            await last.Events.CheckUndecidedAsync(caller);
        }
    }

    /// <summary>An actor that builds on lost events is refused, unless the journal was in no backup, and has begun anew.</summary>
    private async Task ExpectLostHistoryAsync(Case last, PluginCaller caller)
    {
        if (await last.Events.WriteAfterGapAsync(caller))
        {
            EventEnvelope stored = (await PersistentActors.RunAsync(
                cluster.AnyNode(), journal => journal.CurrentEventsByPersistenceId(last.Dossier.Id, 0, long.MaxValue)))[^1];
            bool isRestored = Epochs.IsAfterGap(new LogIndex(((Sequence)stored.Offset).Value));
            ViolationException.ThrowUnless(!isRestored, "an actor builds on lost events", () => last.Dossier.Id);
        }
    }

    private async Task ChangeAsync(Case open)
    {
        (EventWork events, SnapshotWork snapshots) = (open.Events, open.Snapshots);
        open.IsUncertain = true;
        await ((open.Dossier.Present.Any() ? cluster.Random.Next(16) : 0) switch
        {
            0 when cluster.Random.Next(6) == 0 => CallAsync(events.WriteManyAsync),
            < 5 => CallAsync(events.WriteAsync),
            < 7 => open.Queries.WriteDuringAsync(() => CallAsync(events.WriteAsync)),
            < 10 => CallAsync(events.DeleteAsync),
            < 13 => CallAsync(snapshots.ChangeAsync),
            13 => CallAsync(events.DeleteDuringReplayAsync, usesOtherNode: true),
            _ => CallAsync(snapshots.OvertakeRecoveryAsync, usesOtherNode: true),
        });
        open.IsUncertain = false;
    }

    /// <summary>A stale write counts as a read, because it changes nothing whatever its caller is told.</summary>
    private Task ReadAsync(Case open) => cluster.Random.Next(12) switch
    {
        < 2 => CallAsync(open.Events.ReplayAsync),
        < 4 => CallAsync(open.Events.WriteStaleAsync),
        < 6 => CallAsync(open.Snapshots.LoadAsync),
        < 8 => open.Queries.ByIdAsync(),
        < 10 => open.Queries.ByTagAsync(),
        10 => open.Queries.AllAsync(),
        _ => open.Queries.IdsAsync(),
    };

    /// <summary>Without a fault, the live query has each event within a second.</summary>
    private async Task FollowAsync(Case open)
    {
        if (_projection is not { HasEnded: false } || cluster.Random.Next(30) == 0)
        {
            FollowAnew();
        }

        TimeSpan began = EventLoop.Current.Now;
        _projection!.Check();
        for (int look = 0; _projection.Next is { } next && calm.HasLastedSince(began); look++)
        {
            ViolationException.ThrowUnless(look < 10, "a live query is not woken", () => $"{_projection} lacks event {next.SequenceNr}");
            await EventLoop.DelayAsync(0.1);
            _projection.Check();
        }
    }

    /// <summary>A call waits for an election instead of failing, whichever other node is lost.</summary>
    private async Task CallAsync(Func<PluginCaller, Task> call, bool usesOtherNode = false)
    {
        (NodeProcess process, TimeSpan began) = (NodeProcess.Of(cluster.AnyNode()), EventLoop.Current.Now);
        using PluginCaller caller = new(process);
        try
        {
            await call(caller);
        }
        catch (RaftActorsException e)
        {
            bool isExcused = usesOtherNode || process.IsEnding || !cluster.Nodes.Contains(process.Node) || !calm.IsUndisturbedSince(began)
                || EventLoop.Current.Now - began >= EarliestFailure
                || (cluster.Plan.Setup.HasFlag(Setup.Tiny) && !calm.HasLastedSince(began));
            ViolationException.ThrowUnless(isExcused, CallerModel.InnocentFails, () => $"the journal of {process.Node}: {e.Message}");
            throw;
        }
    }

    private sealed record Case(Dossier Dossier, EventWork Events, SnapshotWork Snapshots, QueryWork Queries)
    {
        /// <summary>A change is under way, or has failed.</summary>
        public bool IsUncertain { get; set; }
    }
}
