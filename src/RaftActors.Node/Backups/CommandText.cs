using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Sqlite.Operators;

namespace RaftActors.Node.Backups;

/// <summary>Describes a command in a backup folder. It needs none of the application's types.</summary>
internal static class CommandText
{
    public static string Of(LoggedCommand command) => (command.IsSkipped ? "(skipped) " : "") + (OfOperator(command)
        ?? MachineDescription.Render(command.Data, command.Stream.Row.IsTyped, static b => JournalCommandText.Of(b) ?? RequestText.Of(b)));

    /// <summary>Null unless it comes from <c>raftactors sql</c>.</summary>
    private static string? OfOperator(LoggedCommand command)
    {
        if (command.OperatorSql is not { } change)
        {
            return null;
        }

        SqlRequest request = SqlRequest.Decode(change);
        Step step = new(request.Text, [.. request.Parameters.Select(p => p.Name)], [.. request.Parameters.Select(p => p.Value)]);
        return $"(an operator's change) {StepText.Of(step)}";
    }
}
