using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.Sessions;

namespace RaftActors;

/// <summary>
/// An actor that accepts the commands of a typed stream on any node, even one without a member. It follows the leader, and retries
/// unanswered commands through a session, so that each is applied once.
/// </summary>
/// <remarks>
/// Tell it a command, an <see cref="IdempotentCommand"/> or a <see cref="StreamQuery"/>. The sender gets the result
/// (<see cref="Akka.Done"/> for null), or a <see cref="Status.Failure"/> with a <see cref="CommandRejectedException"/>,
/// <see cref="ProposalFailedException"/> or <see cref="QueryFailedException"/>, which <c>Ask</c> throws. A sender that waits for each
/// answer before the next command gets them applied in order; concurrent commands may be reordered.
/// </remarks>
public static class StreamClient
{
    /// <summary>The props of the actor.</summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <param name="system">The actor system that it will run in; its serializers carry the commands.</param>
    /// <param name="options">The stream and its members.</param>
    public static Props Props<TCommand>(ActorSystem system, StreamClientOptions options)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxOpen, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero, nameof(options));
        if (options.Members.Count == 0 || options.Members.FirstOrDefault(m => !PeerAddress.IsValid(m)) is not null)
        {
            string given = string.Join("', '", options.Members);
            throw new ArgumentException(
                $"Members must name at least one address such as host:4001 or akka.tcp://system@host:4001 (got '{given}').",
                nameof(options));
        }

        SystemDefaults.AddTo(system);
        ObjectCodec codec = new((ExtendedActorSystem)system);
        codec.Check(typeof(TCommand));
        return Akka.Actor.Props.Create(() => new StreamClientActor(typeof(TCommand), options, codec, null));
    }
}

/// <summary>Sent to a <see cref="StreamClient"/>: asks the state machine.</summary>
/// <param name="Query">What <see cref="IStateMachine{TCommand, TResult}.Query"/> gets.</param>
/// <param name="Consistency">The read consistency.</param>
public sealed record StreamQuery(object Query, ReadConsistency Consistency = ReadConsistency.Linearizable);
