namespace RaftActors.Features;

/// <summary>What changes without an input, and therefore comes with each one.</summary>
/// <param name="Now">The monotonic clock.</param>
/// <param name="UtcTicks">This node's date.</param>
/// <param name="IsReadOnly">An operator has forbidden writes, the disks are full, the state is disputed, or the member is stopping.</param>
/// <param name="IsOnDisk">The state is in a store of its own now. Snapshots then have content only when that is asked for.</param>
internal readonly record struct Conditions(TimeSpan Now, long UtcTicks, bool IsReadOnly = false, bool IsOnDisk = false);
