using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>An object of the application's class that only answers queries, on another thread.</summary>
internal interface ISecondInstance
{
    /// <summary>It is the object that applies the log, while nothing changes that.</summary>
    bool IsShared { get; }

    /// <inheritdoc cref="ITypedMachine.Answer"/>
    byte[] Answer(object query, ReadOnlySpan<byte> encoded, FinalizedForm? form);

    void OnShutdown();
}

internal sealed class SecondInstance<TCommand, TResult>(IStateMachine<TCommand, TResult> machine, MachineCodec codec, bool isShared)
    : ISecondInstance
    where TCommand : notnull
{
    public bool IsShared => isShared;

    public byte[] Answer(object query, ReadOnlySpan<byte> encoded, FinalizedForm? form)
    {
        try
        {
            return codec.EncodeAnswer(machine.Query(query), encoded, form);
        }
        catch (CommandRejectedException e)
        {
            return ObjectCodec.EncodeRejection(e.Message);
        }
    }

    public void OnShutdown() => (isShared ? null : machine)?.OnShutdown();
}
