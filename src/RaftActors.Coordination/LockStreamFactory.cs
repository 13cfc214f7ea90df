using Akka.Actor;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination;

/// <summary>The <c>state-machine</c> of the lock stream in the configuration of <c>raftactors node</c>: see config/locks.</summary>
internal sealed class LockStreamFactory : IStateMachineFactory
{
    /// <inheritdoc/>
    public IStateMachine Create(StreamId stream, ExtendedActorSystem system) => stream == LockStateMachine.StreamId
        ? TypedStreams.StateMachineOf<byte[], byte[]>(system, () => new LockStateMachine(system))()
        : throw new RaftConfigurationException(
            "raft-actors.streams.id", stream.ToString(), $"applications look for the lock stream under the ID {LockStateMachine.StreamId}");
}
