namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>The result of <see cref="IImportsFiles.Load"/>.</summary>
/// <param name="Open">Opens the store.</param>
/// <param name="Hash">Of everything in it that a command can observe, which is more than its digest covers.</param>
internal sealed record LoadedFile(Func<IStateStore> Open, ulong Hash)
{
    /// <summary>The state machine version that an export has recorded; null for any other file.</summary>
    public int? Version { get; init; }

    public int Tables { get; init; }

    public long Rows { get; init; }
}
