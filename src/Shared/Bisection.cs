namespace RaftActors;

/// <summary>Binary search by a condition. The file is part of every assembly that needs it.</summary>
internal static class Bisection
{
    /// <summary>The first position in the range that has reached what is wanted; <paramref name="high"/> if none before it has.</summary>
    public static long First<TState>(long low, long high, TState state, Func<TState, long, bool> reached)
    {
        while (low < high)
        {
            long middle = low + ((high - low) / 2);
            if (reached(state, middle))
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }
}
