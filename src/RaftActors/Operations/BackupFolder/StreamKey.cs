namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>
/// Identifies one history of a stream in a backup folder. Within one key, a log index always means the same entry. A restore or a forced
/// recovery begins another history.
/// </summary>
/// <param name="Id">The value of the stream's <see cref="StreamId"/>.</param>
/// <param name="Identity">The value of its <see cref="StreamIdentity"/>, which tells separately founded streams apart.</param>
/// <param name="Generation">The number that tells the histories before and after a forced recovery apart.</param>
internal readonly record struct StreamKey(uint Id, uint Identity, ulong Generation);
