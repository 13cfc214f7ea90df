namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>What an <see cref="IQueryStore"/> asks again and again while a query uses it. Nothing here throws.</summary>
internal interface IRunningQuery
{
    /// <param name="seemsEndless">It has done more work than a command may.</param>
    bool MustStop(bool seemsEndless);

    /// <summary>The view in which it continues, once it has held up the commands for too long.</summary>
    IStoreView? TryBeginMove();

    /// <summary>It reads only that view from now on.</summary>
    void OnMoved();
}
