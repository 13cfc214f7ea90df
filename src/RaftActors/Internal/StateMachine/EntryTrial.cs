using RaftActors.Internal.Clients;
using RaftActors.Internal.Common;

namespace RaftActors.Internal.StateMachine;

/// <summary>
/// To the actor of a typed state machine that has failed: apply these too, without any answers, to see which fail like the first. That
/// state is never served or saved again.
/// </summary>
/// <param name="Runs">They continue where the last ones ended, or after the entry that failed.</param>
/// <param name="Now">If given, collect the timers that are due at this time afterwards.</param>
internal sealed record TryEntries(IReadOnlyList<ApplyRun> Runs, long? Now);

/// <summary>The answer to <see cref="TryEntries"/>.</summary>
/// <param name="Alike">The entries that threw the same type of exception as the first one.</param>
/// <param name="Others">How many threw another type.</param>
/// <param name="Time">The replicated time after the entries.</param>
/// <param name="Timers">One batch of entries that fire due timers; null if they were not asked for.</param>
internal sealed record EntriesTried(List<LogIndex> Alike, int Others, long Time, List<byte[]>? Timers) : IReplicaEvent;
