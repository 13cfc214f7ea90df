using RaftActors.Features.Tables;

namespace RaftActors.Internal.Sessions;

/// <summary>The client sessions of a state on disk, as records of its store.</summary>
internal sealed class SessionRecords(IRecordStore records)
{
    public SessionTable Load() =>
        records.Get([RecordKeys.Sessions]) is not { } bytes ? new SessionTable()
        : SessionTable.TryDecode(bytes, out SessionTable? table, out string? error) ? table
        : throw new InvalidDataException($"it holds {error}");

    /// <summary>Writes what has changed, in the open batch.</summary>
    public void Flush(SessionTable sessions) => records.Put([RecordKeys.Sessions], sessions.Encode());
}
