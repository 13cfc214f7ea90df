using Akka.Actor;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>The client sessions: a part of the replicated state that the runtime keeps beside the application's.</summary>
internal sealed class AppliedSessions(IActorRef node, ResultCache cache, ICoreWatcher? watcher)
{
    private readonly ResultCache.Part _forgotten = new(cache);
    private SessionsReport _reported = new(TimeSpan.Zero, null);
    private bool _hasNews;

    public SessionTable Table { get; private set; } = new();

    /// <summary>No entry after this one has changed the table.</summary>
    public LogIndex UnchangedSince { get; private set; }

    /// <inheritdoc cref="SessionPass.Begin(SessionTable, ResultCache.Part, ApplyRun, bool)"/>
    public SessionPass Begin(ApplyRun run, bool allowsCurrentFormat)
    {
        cache.Expire();
        _forgotten.Attach(Table);
        return SessionPass.Begin(Table, _forgotten, run, allowsCurrentFormat);
    }

    public void Complete(SessionPass pass, ApplyRun run, StreamTables? tables)
    {
        pass.Complete(run, tables?.Get<ReaderTable>().Ineffective, watcher);

        // Most commands change neither.
        _hasNews |= _reported.LogTime != Table.LogTime || _reported.NextClock != Table.NextClock;
        UnchangedSince = run.To;
    }

    public void Restore(SessionTable table, LogIndex index)
    {
        (Table, UnchangedSince, _hasNews) = (table, index, true);
        Publish();
    }

    /// <summary>The leader writes the time into the log, so the node has to know the last one, and when the next is due.</summary>
    public void Publish()
    {
        if (_hasNews)
        {
            (_hasNews, _reported) = (false, new SessionsReport(Table.LogTime, Table.NextClock));
            node.Tell(_reported);
        }
    }
}
