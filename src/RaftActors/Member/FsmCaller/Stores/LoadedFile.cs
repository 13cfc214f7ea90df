namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>The result of <see cref="IImportsFiles.Load"/>.</summary>
/// <param name="Open">Opens the store.</param>
/// <param name="Hash">Of its schema and rows, with all that a command can observe in them, which is more than its digest covers.</param>
internal sealed record LoadedFile(Func<IStateStore> Open, ulong Hash)
{
    /// <summary>The state machine version that an export has recorded; null for any other file.</summary>
    public int? Version { get; init; }

    /// <summary>The numbers that the application has set in the file's header, which <see cref="Hash"/> leaves out; 0 for none.</summary>
    public ulong Header { get; init; }

    public int Tables { get; init; }

    public long Rows { get; init; }
}
