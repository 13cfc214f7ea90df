namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>A snapshot that no longer depends on the state, but has yet to be encoded or read back.</summary>
/// <param name="IsLarge">That takes too long for a thread of the pool.</param>
/// <param name="WriteTo">Does it, on any thread. Each piece is valid only during its call, and all count only if this returns.</param>
internal sealed record SavedState(bool IsLarge, Action<Action<ReadOnlyMemory<byte>>, CancellationToken> WriteTo);
