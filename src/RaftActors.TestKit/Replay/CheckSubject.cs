using Akka.Configuration;
using RaftActors.Internal.Client.Codecs;

namespace RaftActors.TestKit.Replay;

/// <summary>What the user has given to <see cref="StateMachineCheck"/>, and a codec with the user's serializers.</summary>
internal sealed record CheckSubject<TCommand, TResult>(
    Func<IStateMachine<TCommand, TResult>> Create, TCommand[] Commands, object[] Queries, Config Settings, ObjectCodec Objects)
    where TCommand : notnull;
