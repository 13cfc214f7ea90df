using System.Text.Json;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Backups;

/// <summary>Describes the commands of the replicated journal, which are bytes, as what the persistent actors have asked for.</summary>
internal static class JournalCommandText
{
    /// <summary>Null for a command of any other stream.</summary>
    public static string? Of(ReadOnlySpan<byte> command)
    {
        if (!command.StartsWith("\u0003byte[] \""u8))
        {
            return null;
        }

        try
        {
            byte[] bytes = JsonSerializer.Deserialize<byte[]>(command[command.IndexOf((byte)'"')..])!;
            return Operation.Decode(bytes) is [_, ..] operations ? string.Join("; ", operations.Select(Describe)) : null;
        }
        catch (Exception e) when (e is JsonException or MalformedException)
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
