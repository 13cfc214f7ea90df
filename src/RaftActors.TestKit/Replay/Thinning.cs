namespace RaftActors.TestKit.Replay;

/// <summary>Shrinks the faults or requests of a failing run.</summary>
internal static class Thinning
{
    /// <summary>Leaves out halves, then quarters, then single ones.</summary>
    public static void Thin(List<int> kept, Func<List<int>, bool> failsWithout, Func<bool> hasBudget)
    {
        for (int size = kept.Count; size >= 1; size /= 2)
        {
            for (int i = 0; i < kept.Count && hasBudget();)
            {
                List<int> some = kept.GetRange(i, Math.Min(size, kept.Count - i));
                if (failsWithout(some))
                {
                    kept.RemoveRange(i, some.Count);
                }
                else
                {
                    i += size;
                }
            }
        }
    }
}
