namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>An <see cref="IStateStore"/> that can be read during a migration, and can undo one that has succeeded.</summary>
internal interface IMigrationStore
{
    /// <summary>The last raise has derived data from the ID or the seed of its entry.</summary>
    bool HasRaiseUsedEntry { get; }

    /// <summary>The SQL of the last raise has called a function for random numbers. Generated keys do not count.</summary>
    bool HasRaiseCalledRandom { get; }

    /// <summary>A raise is interrupted as soon as this holds; null for never.</summary>
    void InterruptRaiseWhen(Func<bool>? isCancelled);

    /// <summary>Discards the open batch, which holds nothing but a raise.</summary>
    void RollBackBatch();

    /// <summary>Pins the committed state, for any instance of the state machine. Thread-safe, and it does not wait for the batch.</summary>
    IStoreView OpenViewBesideBatch(IRunningQuery query);
}
