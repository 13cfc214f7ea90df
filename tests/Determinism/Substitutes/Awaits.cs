namespace RaftActors.Determinism.Substitutes;

/// <summary>
/// Sends the continuation of an <c>await</c> to the loop, if it would run inline or on the thread pool. Every awaiter is made to capture
/// its context, and the loop is that context just while the continuation is registered.
/// </summary>
public static class Awaits
{
    private static bool _wantsOwnContext;
    private static SynchronizationContext? _outer;

    /// <summary>Filters the argument of <c>ConfigureAwait</c>.</summary>
    public static bool Capture(bool continueOnCapturedContext)
    {
        _wantsOwnContext = continueOnCapturedContext;
        return true;
    }

    /// <inheritdoc cref="Capture"/>
    public static ConfigureAwaitOptions CaptureWith(ConfigureAwaitOptions options)
    {
        _wantsOwnContext = options.HasFlag(ConfigureAwaitOptions.ContinueOnCapturedContext);
        return options | ConfigureAwaitOptions.ContinueOnCapturedContext;
    }

    /// <summary>With this option, the core library would complete <c>WhenAny</c> and the like on the thread pool.</summary>
    public static TaskCreationOptions WithoutPool(TaskCreationOptions options) =>
        options & ~TaskCreationOptions.RunContinuationsAsynchronously;

    public static void BeforeAwait() => Enter(wantsOwnContext: true);

    public static void BeforeConfiguredAwait() => Enter(_wantsOwnContext);

    public static void AfterAwait() => SynchronizationContext.SetSynchronizationContext(_outer);

    private static void Enter(bool wantsOwnContext)
    {
        (_outer, _wantsOwnContext) = (SynchronizationContext.Current, false);
        if (!wantsOwnContext || (_outer is null && TaskScheduler.Current == TaskScheduler.Default))
        {
            SynchronizationContext.SetSynchronizationContext(EventLoop.Current.Context);
        }
    }
}
