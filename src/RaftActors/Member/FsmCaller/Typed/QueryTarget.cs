using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>Runs queries on one object of the application's class: the one that applies the log, or a second one beside it.</summary>
internal sealed class QueryTarget(Func<object, object?> handler, MachineCodec codec, Action? shutDown)
{
    /// <summary>
    /// True if the queries run on the same application object that applies the log. False for a second object that only answers queries,
    /// and that <see cref="OnShutdown"/> shuts down.
    /// </summary>
    public bool IsShared => shutDown is null;

    /// <summary>Runs the query's handler, and encodes its answer, or its rejection.</summary>
    public byte[] Answer(object query, FinalizedForm? form)
    {
        try
        {
            return codec.EncodeAnswer(handler(query), form);
        }
        catch (CommandRejectedException e)
        {
            return ObjectCodec.EncodeRejection(e.Message);
        }
    }

    /// <summary>Shuts down a second object that only answered queries. Does nothing for the object that applies the log.</summary>
    public void OnShutdown() => shutDown?.Invoke();
}
