namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The typed commands that one asynchronous flow, such as an HTTP request, has sent. An exception describes only its own call, and this
/// tells whether that is the whole story. Thread-safe, and of constant size.
/// </summary>
internal sealed class SentCommands
{
    /// <summary>The record of the current asynchronous flow; null if nobody has called <see cref="Begin"/> in it.</summary>
    private static readonly AsyncLocal<SentCommands?> Current = new();

    /// <summary>The task of the first command that was sent in this flow; null if there was none.</summary>
    private Task? _first;

    /// <summary>True if more than one command was sent in this flow.</summary>
    private volatile bool _hasMore;

    /// <summary>Starts to record the commands that the calling asynchronous method sends from here on.</summary>
    public static SentCommands Begin() => Current.Value = new SentCommands();

    /// <summary>Records that a command was sent, if the current flow keeps a record, and returns its task unchanged.</summary>
    public static Task<T> Note<T>(Task<T> command)
    {
        if (Current.Value is { } sent && Interlocked.CompareExchange(ref sent._first, command, null) is not null)
        {
            sent._hasMore = true;
        }

        return command;
    }

    /// <summary>
    /// True if a command was sent besides the one, if any, that has ended with this exception. Repeating the whole flow might then apply
    /// that command twice.
    /// </summary>
    public bool HasOtherThan(Exception failure) => _hasMore || (Volatile.Read(ref _first) is { } only
        && !(only.IsCanceled ? failure is ProposalCanceledException : only.Exception?.InnerException == failure));
}
