namespace RaftActors.Internal.Client.Published;

/// <summary>Remembers the newest tokens of a peer, to recognize repetitions. Bounded. Thread-safe: an actor that ends may still be at work when its successor begins.</summary>
/// <remarks>
/// A node has a window for each stream and peer, so it must stay small when it is full. Tokens are mostly consecutive, and take a bit each.
/// </remarks>
internal sealed class TokenWindow
{
    /// <summary>It remembers at least this many, and at most twice as many.</summary>
    public const int Capacity = 16_384;

    private const int BitsPerWord = 64;

    private readonly Lock _lock = new();

    // Two generations of a sparse bitmap, by the number of the word. When the newer one is full, the older one is cleared and reused.
    private Dictionary<ulong, ulong> _newer = [];
    private Dictionary<ulong, ulong>? _older;
    private int _tokensInNewer;
    private ulong? _floor;

    /// <summary>True at and below the floor. A peer counts its tokens up from a random number, so one far away is of another run.</summary>
    public bool IsPassed(ulong token)
    {
        lock (_lock)
        {
            return _floor - token < uint.MaxValue;
        }
    }

    /// <summary>Raises the floor. Unlike the window, it never forgets.</summary>
    public void Pass(ulong token)
    {
        lock (_lock)
        {
            _floor = IsPassed(token) ? _floor : token;
        }
    }

    /// <summary>False when the token has been seen.</summary>
    public bool Add(ulong token)
    {
        lock (_lock)
        {
            (ulong word, ulong bit) = (token / BitsPerWord, 1UL << (int)(token % BitsPerWord));
            ulong bits = _newer.GetValueOrDefault(word);
            if (((bits | (_older?.GetValueOrDefault(word) ?? 0)) & bit) != 0)
            {
                return false;
            }

            _newer[word] = bits | bit;
            if (++_tokensInNewer == Capacity)
            {
                (_older, _newer, _tokensInNewer) = (_newer, _older ?? [], 0);
                _newer.Clear();
            }

            return true;
        }
    }
}
