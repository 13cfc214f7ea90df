namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>An <see cref="IStateStore"/> whose queries can be interrupted, and can run beside commands.</summary>
internal interface IQueryStore
{
    bool IsInBatch { get; }

    /// <summary>It has upkeep to do, of which each commit does one step.</summary>
    bool NeedsCommit { get; }

    /// <summary>A query begins in turn with the commands. It ends with <see cref="EndQuery"/>, unless it has moved to a view.</summary>
    void BeginQuery(IRunningQuery query);

    void EndQuery();

    /// <summary>False while the store catches up on work that earlier views have held up. Ask again soon.</summary>
    bool PrepareForView();

    /// <summary>Pins the committed state. A failure concerns only this query.</summary>
    IStoreView OpenView(IRunningQuery query);
}
