using System.CommandLine;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors pause</c>: a member gets no entries for a while.</summary>
internal static class PauseCommand
{
    public static Command Create()
    {
        Option<uint> member = new("--member") { Description = "The member that gets no entries.", Required = true };
        Option<double> seconds = OptionRules.Seconds("--seconds", "For how long; 0 resumes replication.", 60, mayBeNone: true);
        return new OperatorOptions(10).On(
            new Command("pause", "Stop the replication of a member for a while. It counts as healthy, but acknowledges nothing: when the others are not a quorum, nothing is committed.") { member, seconds },
            parsed => async (stream, _, cancel) =>
            {
                TimeSpan duration = TimeSpan.FromSeconds(parsed.GetValue(seconds));
                return OperatorAnswerJson.Write(
                    await stream.PauseReplicationAsync(new NodeId(parsed.GetValue(member)), duration, cancel).ConfigureAwait(false));
            });
    }
}
