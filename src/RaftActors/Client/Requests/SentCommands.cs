namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The typed commands that one asynchronous flow, such as an HTTP request, has sent. An exception describes only its own call, and this
/// tells whether that is the whole story, and whether the flow may be repeated. Thread-safe, and of bounded size.
/// </summary>
internal sealed class SentCommands
{
    /// <summary>How many open or failed commands with the flow's key are remembered. Further ones count as commands without it.</summary>
    private const int MaxKeyed = 256;

    /// <summary>The record of the current asynchronous flow; null if nobody has called <see cref="Begin"/> in it.</summary>
    private static readonly AsyncLocal<SentCommands?> Current = new();

    private readonly Lock _gate = new();

    /// <summary>The idempotency key that a repetition of the flow would have too; null if it has none.</summary>
    private readonly string? _key;

    /// <summary>The commands that carry <see cref="_key"/>, except for some that have succeeded; null before the first.</summary>
    private List<Task>? _keyed;

    private Tally _all;

    /// <summary>The commands that do not carry <see cref="_key"/>, and that a repetition of the flow would therefore apply again.</summary>
    private Tally _unkeyed;

    private SentCommands(string? key) => _key = string.IsNullOrEmpty(key) ? null : key;

    /// <summary>Starts to record the commands that the calling asynchronous method sends from here on.</summary>
    /// <param name="key">The idempotency key that the flow's own caller has chosen; null for none.</param>
    public static SentCommands Begin(string? key) => Current.Value = new SentCommands(key);

    /// <summary>Records that a command was sent, if the current flow keeps a record, and returns its task unchanged.</summary>
    /// <param name="command">The task of the call.</param>
    /// <param name="key">The command's idempotency key; null for none.</param>
    public static Task<T> Note<T>(Task<T> command, string? key = null)
    {
        Current.Value?.Add(command, key);
        return command;
    }

    /// <summary>
    /// True if a command was sent besides the one, if any, that has ended with this exception. Repeating the whole flow might then apply
    /// that command twice.
    /// </summary>
    public bool HasOtherThan(Exception failure)
    {
        lock (_gate)
        {
            return _all.HasOtherThan(failure);
        }
    }

    /// <summary>True if the flow's key keeps a repetition of the flow from applying any of its commands a second time.</summary>
    /// <param name="failure">The exception that has ended the flow.</param>
    /// <param name="mayBeApplied">True if the call that has thrown it may have taken effect, and so needs the key too.</param>
    public bool IsProtectedByKey(Exception failure, bool mayBeApplied)
    {
        lock (_gate)
        {
            return _keyed is not null
                && !_unkeyed.HasOtherThan(failure)
                && (!mayBeApplied || (!_unkeyed.Has(failure) && _keyed.Exists(command => HasEndedWith(command, failure))));
        }
    }

    private static bool HasEndedWith(Task command, Exception failure) =>
        command.IsCanceled ? failure is ProposalCanceledException : command.Exception?.InnerException == failure;

    /// <summary>
    /// True if a command's key is that of the flow, alone or set off from a prefix or a suffix, as in <c>user:key</c>. Any other key may be
    /// a fresh one in each repetition. The letter case is ignored, because parsing a GUID changes it.
    /// </summary>
    private static bool IsDerived(string key, string ofFlow)
    {
        for (int start = 0; (start = key.IndexOf(ofFlow, start, StringComparison.OrdinalIgnoreCase)) >= 0; start++)
        {
            int end = start + ofFlow.Length;
            if ((start == 0 || !char.IsLetterOrDigit(key[start - 1])) && (end == key.Length || !char.IsLetterOrDigit(key[end])))
            {
                return true;
            }
        }

        return false;
    }

    private void Add(Task command, string? key)
    {
        bool hasKey = key is not null && _key is not null && IsDerived(key, _key);
        lock (_gate)
        {
            _all = _all.With(command);
            _keyed?.RemoveAll(static earlier => earlier.IsCompletedSuccessfully);
            if (hasKey && _keyed is not { Count: >= MaxKeyed })
            {
                (_keyed ??= []).Add(command);
            }
            else
            {
                _unkeyed = _unkeyed.With(command);
            }
        }
    }

    /// <summary>A set of commands, of which only the first is remembered.</summary>
    /// <param name="First">The task of the first command; null if there is none.</param>
    /// <param name="HasMore">True if there is more than one.</param>
    private readonly record struct Tally(Task? First, bool HasMore)
    {
        public Tally With(Task command) => new(First ?? command, HasMore: First is not null);

        public bool Has(Exception failure) => First is not null && HasEndedWith(First, failure);

        public bool HasOtherThan(Exception failure) => HasMore || (First is not null && !Has(failure));
    }
}
