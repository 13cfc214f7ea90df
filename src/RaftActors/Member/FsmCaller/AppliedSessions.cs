using Akka.Actor;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>The client sessions: a part of the replicated state that the runtime keeps beside the application's.</summary>
internal sealed class AppliedSessions(IActorRef node, ResultCache cache, ICoreWatcher? watcher)
{
    /// <summary>
    /// This member's share of the node's cache for results that are too large for the session table. A retry is answered from it.
    /// </summary>
    private readonly ResultCache.Part _largeResults = new(cache);

    /// <summary>
    /// The latest report to the node's actor: the sessions' current time, and when the leader should next write the time into the log so
    /// that sessions expire. It is kept so that only changes are reported.
    /// </summary>
    private SessionsReport _reported = new(TimeSpan.Zero, null);

    /// <summary>
    /// True if the node's actor has to be told again when sessions need a new timestamp in the log to expire, because the table's times
    /// have changed or the table was replaced.
    /// </summary>
    private bool _isReportDue;

    /// <summary>The sessions as of the applied index, with the results that they remember for retries.</summary>
    public SessionTable Table { get; private set; } = new();

    /// <summary>
    /// A log index after which no entry has changed the session table. Only the current table exists, so a snapshot for an index before
    /// this one cannot be taken.
    /// </summary>
    public LogIndex UnchangedSince { get; private set; }

    /// <summary>
    /// Passes a range of committed entries through the session table before it is applied, and returns which commands the state machine
    /// gets, so that none is applied twice. It also expires old results in the node's cache.
    /// </summary>
    public SessionPass Begin(ApplyRun run)
    {
        cache.Expire();
        _largeResults.Attach(Table);
        return SessionPass.Begin(Table, _largeResults, run);
    }

    /// <summary>
    /// Stores the results of an applied run in the session table, and notes whether the node needs a new report of the session times.
    /// </summary>
    public void Complete(SessionPass pass, ApplyRun run, StreamTables? tables)
    {
        pass.Complete(run, tables?.Get<ReaderTable>().Ineffective, watcher);

        // Most commands change neither of the two times.
        _isReportDue |= _reported.LogTime != Table.LogTime || _reported.NextClock != Table.NextClock;
        UnchangedSince = run.To;
    }

    /// <summary>
    /// Replaces the table with one that was loaded from a snapshot or a store at this index, and reports its times to the node.
    /// </summary>
    public void Restore(SessionTable table, LogIndex index)
    {
        Table = table;
        UnchangedSince = index;
        _isReportDue = true;
        Publish();
    }

    /// <summary>
    /// Sends the node a <see cref="SessionsReport"/> if the times have changed. Sessions expire by the time that the leader writes into the
    /// log, so the node has to know the last such time, and when the next is due.
    /// </summary>
    public void Publish()
    {
        if (_isReportDue)
        {
            _isReportDue = false;
            _reported = new SessionsReport(Table.LogTime, Table.NextClock);
            node.Tell(_reported);
        }
    }
}
