namespace RaftActors;

/// <summary>
/// A state machine on disk that takes over the streams of one in memory. Members run the class in memory until a version above that class's
/// becomes effective. Then each of them imports the state, and keeps the timers, idempotency keys, sessions and readers.
/// </summary>
/// <remarks>
/// Give this class the next <c>StateMachineVersion</c> after that of the class in memory, and never change the latter.
/// docs/guides/move-to-disk.md describes the deployment.
/// </remarks>
/// <typeparam name="TInMemory">The typed state machine that the stream has had so far, with the same command and result types.</typeparam>
public interface IMovedFrom<TInMemory> : IStateOnDisk
    where TInMemory : class
{
    /// <summary>Creates an empty state machine in memory. Implement it if that class has no public parameterless constructor.</summary>
    TInMemory CreateInMemory() => Activator.CreateInstance<TInMemory>();

    /// <summary>
    /// Copies the state into the store. <c>OnVersionRaised</c> has just set that up, from 0 to the version after the class in memory, in
    /// the same transaction. It must be deterministic. A new stream imports an empty state machine.
    /// </summary>
    /// <param name="machine">The state machine in memory. Only read it: it answers queries meanwhile, and after a failure.</param>
    void Import(TInMemory machine);
}
