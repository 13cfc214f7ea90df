using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.Internal.Members.Node;

/// <summary>Logs a call of the state machine that does not return. Owned by the node's actor.</summary>
internal sealed class HungCalls(INode node, MachineMailbox machine)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    /// <summary>A command that has run for less than this may be merely slow, and then has to throttle the clients.</summary>
    private static readonly TimeSpan NoLongerSlow = TimeSpan.FromSeconds(30);

    private TimeSpan _logAt;
    private LogIndex _logged;

    /// <summary>True while the state machine is in a command that has run for so long that it will probably never return.</summary>
    public bool IsCommandHung =>
        machine.Calls.Call is { Kind: MachineCallKind.Command, LongWork: null } call && call.Duration >= NoLongerSlow;

    /// <summary>
    /// Checks whether the current call hangs. If so, drops the answered reads that pile up behind it, and logs the call, at most once a
    /// minute for one entry. Called periodically.
    /// </summary>
    public void Check()
    {
        if (machine.Calls.Call is not { IsHung: true } call)
        {
            return;
        }

        machine.DropAnsweredReads();
        if (node.Now < _logAt && call.Entry == _logged)
        {
            return;
        }

        (_logAt, _logged) = (node.Now + LogInterval, call.Entry);
        if (call is { Kind: MachineCallKind.Command, LongWork: null })
        {
            HangLogLines.CommandHangs(node.Log, node.Link.Id, node.Link.Self, call.ToString(), call.Entry);
        }
        else if (call.Kind == MachineCallKind.Migration)
        {
            MigrationLogLines.TakesLong(node.Log, node.Link.Id, node.Link.Self, (long)call.Duration.TotalSeconds);
        }
        else
        {
            HangLogLines.Hangs(node.Log, node.Link.Id, node.Link.Self, call.ToString());
        }
    }
}
