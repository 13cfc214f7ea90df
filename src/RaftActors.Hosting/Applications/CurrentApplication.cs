namespace RaftActors.Hosting.Applications;

/// <summary>
/// Tells which test host the running code belongs to, where tests run in parallel with databases of the same name. That is known in the
/// host's requests and hosted services, and between its <c>Build</c> and its start. The test's own code may call into any host.
/// </summary>
/// <remarks>The references are weak, because a timer or a thread may keep an execution context long after its host has gone.</remarks>
internal static class CurrentApplication
{
    private static readonly AsyncLocal<WeakReference<Application>?> Serving = new();
    private static readonly AsyncLocal<WeakReference<Application>[]?> Built = new();
    private static readonly AsyncLocal<WeakReference<Application>?> Configuring = new();

    /// <summary>The application whose services the calling code has been adding, unless that is built by now.</summary>
    public static Application? Unbuilt => TargetOf(Configuring.Value) is { IsUnbuilt: true } application ? application : null;

    public static void OnConfiguring(Application application) => Configuring.Value = new(application);

    /// <summary>The rest of the calling asynchronous method, and all that it starts, belongs to this application.</summary>
    public static void Enter(Application application) => Serving.Value = new(application);

    /// <summary>Called within <c>Build</c>, which is synchronous, so the code after it sees the change.</summary>
    /// <param name="application">The host's application.</param>
    /// <param name="hasAdditions">It has <see cref="AkkaAdditions"/>, and so replaces a builder that was left unbuilt.</param>
    public static void OnBuilt(Application application, bool hasAdditions)
    {
        if (hasAdditions)
        {
            Configuring.Value = null;
        }

        Serving.Value = null;
        Built.Value = [.. NotStarted().Append(application).Select(static built => new WeakReference<Application>(built))];
    }

    /// <summary>Null if nothing tells.</summary>
    public static Application? Find() =>
        TargetOf(Serving.Value) ?? (NotStarted() is [{ HasTestNode: true } application] ? application : null);

    private static Application[] NotStarted() =>
        [.. (Built.Value ?? []).Select(TargetOf).OfType<Application>().Where(static built => !built.HasStarted && built.IsAlive)];

    private static Application? TargetOf(WeakReference<Application>? reference) =>
        reference is not null && reference.TryGetTarget(out Application? application) ? application : null;
}
