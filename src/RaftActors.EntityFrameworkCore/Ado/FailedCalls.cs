using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Reports a failure of the cluster where the exception of the application's call may never arrive.</summary>
internal static class FailedCalls
{
    /// <summary>Call it in the flow of the failed call, before its exception is thrown.</summary>
    public static void Report(RaftActorsException failure)
    {
        // The application may catch the exception, and its HTTP request may then fail for another reason.
        if (failure is DbOutcomeUnknownException)
        {
            _ = SentCommands.Note(Task.FromResult(true));
        }

        // The host only logs the exception of such a callback, and would exit as if all had been saved.
        if (HostPhase.IsInStopCallback && Environment.ExitCode == 0)
        {
            Environment.ExitCode = 1;
        }
    }
}
