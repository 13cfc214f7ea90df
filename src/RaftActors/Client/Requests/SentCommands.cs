namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The typed commands that one asynchronous flow, such as an HTTP request, has sent. An exception describes only its own call, and this
/// tells whether that is the whole story. Thread-safe, and of constant size.
/// </summary>
internal sealed class SentCommands
{
    private static readonly AsyncLocal<SentCommands?> Current = new();

    private Task? _first;
    private volatile bool _hasMore;

    /// <summary>Covers what the calling asynchronous method does from here on.</summary>
    public static SentCommands Begin() => Current.Value = new SentCommands();

    public static Task<T> Note<T>(Task<T> command)
    {
        if (Current.Value is { } sent && Interlocked.CompareExchange(ref sent._first, command, null) is not null)
        {
            sent._hasMore = true;
        }

        return command;
    }

    /// <summary>Whether a command was sent besides the one, if any, that has ended with this exception.</summary>
    public bool HasOtherThan(Exception failure) => _hasMore || (Volatile.Read(ref _first) is { } only
        && !(only.IsCanceled ? failure is ProposalCanceledException : only.Exception?.InnerException == failure));
}
