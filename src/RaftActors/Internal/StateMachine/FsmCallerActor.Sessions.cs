using Akka.Actor;
using RaftActors.Features.Readers;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Sessions;

namespace RaftActors.Internal.StateMachine;

// Client sessions: a part of the replicated state that the runtime keeps for the user's.
internal sealed partial class FsmCallerActor
{
    private SessionTable _sessions = new();
    private bool _sessionsChanged;
    private (TimeSpan LogTime, TimeSpan? NextClock) _toldOfSessions;
    private LogIndex _sessionsSince;

    /// <summary>Nothing to do when nothing in the run has to do with a session. False when the members would differ from here on: then the state machine has failed.</summary>
    private bool TryPassSessions(ApplyRun run, bool concerned, out SessionPass? pass)
    {
        pass = null;
        if (!concerned)
        {
            return true;
        }

        try
        {
            pass = SessionPass.Begin(_sessions, run, Rules.Format > 0);
            return true;
        }
        catch (RaftActorsException e)
        {
            Fail($"applying the entries {run.From} to {run.To} failed", e);
            return false;
        }
    }

    private void CompleteSessions(SessionPass? pass, ApplyRun run)
    {
        if (pass is not null)
        {
            pass.Complete(run);
            if (_features.Tables is { } tables)
            {
                pass.NoteWithheld(run, tables.Get<ReaderTable>().Ineffective);
            }

            if (_watcher is not null)
            {
                pass.Show(run, _watcher);
            }


            // Most commands change neither.
            _sessionsChanged |= _toldOfSessions != (_sessions.LogTime, _sessions.NextClock);
            _sessionsSince = run.To;
        }
    }

    private void RestoreSessions(SessionTable sessions)
    {
        _sessions = sessions;
        TellSessions();
    }

    /// <summary>The leader tells the log's time, so the node has to know what the log has told and when it should be told again.</summary>
    private void TellSessions()
    {
        (_sessionsChanged, _toldOfSessions) = (false, (_sessions.LogTime, _sessions.NextClock));
        Context.Parent.Tell(new SessionsReport(_sessions.LogTime, _sessions.NextClock));
    }
}
