namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Who delivers events to the soak.</summary>
internal enum Reader
{
    /// <summary>That of the tenants, on their leaders.</summary>
    DurableReader,

    /// <summary>One live query of the journal for the whole run, which shows what each event leaves behind.</summary>
    LastingQuery,

    /// <summary>One that continues on another node every few seconds, which shows what each query leaves behind.</summary>
    MovingQuery,
}
