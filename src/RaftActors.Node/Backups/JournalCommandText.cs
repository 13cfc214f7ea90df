using RaftActors.Persistence.Format;

namespace RaftActors.Node.Backups;

/// <summary>Describes the commands of the replicated journal, which are bytes, as what the persistent actors have asked for.</summary>
internal static class JournalCommandText
{
    /// <summary>Null for a command of any other stream. A journal may have any name, so its commands are known by their format.</summary>
    public static string? Of(byte[] command)
    {
        try
        {
            return Operation.Decode(command) is [_, ..] operations
                && command.AsSpan().SequenceEqual(Operation.Command([.. operations.Select(operation => operation.Encode())]))
                    ? string.Join("; ", operations.Select(Describe))
                    : null;
        }
        catch (MalformedException)
        {
            return null;
        }
    }

    private static string Describe(Operation operation) => operation switch
    {
        Operation.Write write => $"Persist '{write.Id}' {write.First}{(write.Last > write.First ? $" to {write.Last}" : "")}",
        Operation.DeleteEvents delete => $"DeleteMessages '{delete.Id}' up to {delete.To}",
        Operation.SaveSnapshot save => $"SaveSnapshot '{save.Snapshot.Id}' {save.Snapshot.SequenceNr}",
        Operation.DeleteSnapshots { Range: var range } => $"DeleteSnapshots '{range.Id}' {range.MinSequenceNr} to {range.MaxSequenceNr}",
        _ => operation.GetType().Name,
    };
}
