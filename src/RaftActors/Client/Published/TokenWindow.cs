namespace RaftActors.Internal.Client.Published;

/// <summary>
/// Remembers a bounded number of the tokens (sequence numbers of proposals or messages) that a peer has sent last, to recognize duplicates.
/// It is thread-safe, because an actor that is stopping may still be at work when its successor starts.
/// </summary>
/// <remarks>
/// A node has a window for each stream and peer, so it must stay small when it is full. Tokens are mostly consecutive, and take a bit each.
/// </remarks>
internal sealed class TokenWindow
{
    /// <summary>
    /// How many tokens each of the window's two sets holds. The window remembers at least this many of the newest, and at most twice as
    /// many.
    /// </summary>
    public const int Capacity = 16_384;

    private const int BitsPerWord = 64;

    private readonly Lock _lock = new();

    /// <summary>
    /// The tokens (a peer's sequence numbers) that were seen most recently, as a sparse bitmap: 64 tokens in each word, by the word's
    /// number. When it is full, it becomes <see cref="_older"/>.
    /// </summary>
    private Dictionary<ulong, ulong> _newer = [];

    /// <summary>
    /// The tokens (a peer's sequence numbers) that were seen before those in <see cref="_newer"/>, as a bitmap of the same form; null until
    /// that was full once. They are forgotten when it is full again, which bounds the memory.
    /// </summary>
    private Dictionary<ulong, ulong>? _older;

    /// <summary>
    /// How many tokens <see cref="_newer"/> holds. At <c>Capacity</c>, it replaces the older set, whose tokens are forgotten.
    /// </summary>
    private int _tokensInNewer;

    /// <summary>
    /// The last token of the newest accepted frame of proposals that must keep their order; null before the first. Such a frame that begins
    /// at or below it is a duplicate or was overtaken, and is dropped.
    /// </summary>
    private ulong? _floor;

    /// <summary>
    /// True if the token is at or below the floor that <see cref="Pass"/> has set, so that its proposal is a duplicate or was overtaken by
    /// a later one. A peer counts its tokens up from a random number, so one far below the floor is from another start of that peer, and is
    /// not passed.
    /// </summary>
    public bool IsPassed(ulong token)
    {
        lock (_lock)
        {
            return _floor - token < uint.MaxValue;
        }
    }

    /// <summary>
    /// Raises the floor to this token, so that ordered proposals with it or an earlier one are dropped from now on. Does nothing if the
    /// token is passed already. Unlike the window, the floor never forgets.
    /// </summary>
    public void Pass(ulong token)
    {
        lock (_lock)
        {
            _floor = IsPassed(token) ? _floor : token;
        }
    }

    /// <summary>Records a token as seen. Returns false if the window holds it already, so that it is a duplicate.</summary>
    public bool Add(ulong token)
    {
        lock (_lock)
        {
            ulong word = token / BitsPerWord;
            ulong bit = 1UL << (int)(token % BitsPerWord);
            ulong bits = _newer.GetValueOrDefault(word);
            ulong olderBits = _older?.GetValueOrDefault(word) ?? 0;
            if (((bits | olderBits) & bit) != 0)
            {
                return false;
            }

            _newer[word] = bits | bit;
            _tokensInNewer++;
            if (_tokensInNewer == Capacity)
            {
                (_older, _newer) = (_newer, _older ?? []);
                _tokensInNewer = 0;
                _newer.Clear();
            }

            return true;
        }
    }
}
