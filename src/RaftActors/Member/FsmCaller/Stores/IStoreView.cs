namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>One committed state of a store, for one query. Closing the store closes it too.</summary>
internal interface IStoreView : IDisposable
{
    /// <summary>Why it could not serve the query, even if the handler has caught that. Another member may be able to.</summary>
    Exception? Failure { get; }

    /// <summary>On this thread, the state machine reads the view from now on, until the thread disposes it.</summary>
    void Enter();

    /// <inheritdoc cref="IStateStore.Scan"/>
    IReadOnlyList<KeyValuePair<byte[], byte[]>> Scan(ReadOnlySpan<byte> from, ReadOnlySpan<byte> before, int limit);
}
