using System.Globalization;

namespace RaftActors.Bench;

/// <summary>The largest resident memory of this process, as Linux counts it; 0 elsewhere.</summary>
internal static class ProcessMemory
{
    /// <summary>What survives a full collection. Not <see cref="GC.GetTotalMemory"/>: it can be too low, even below 0.</summary>
    public static long LiveHeap()
    {
        GC.Collect();
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
    }

    private const string PeakKey = "VmHWM:";
    private const string ForgetPeak = "5";

    public static long Peak()
    {
        try
        {
            string? line = File.ReadLines("/proc/self/status").FirstOrDefault(l => l.StartsWith(PeakKey, StringComparison.Ordinal));
            return line is null ? 0 : long.Parse(line[PeakKey.Length..].Replace("kB", "", StringComparison.Ordinal), CultureInfo.InvariantCulture) * 1024;
        }
        catch (IOException)
        {
            return 0;
        }
    }

    /// <summary>The peak since the last time that this was asked, or since the start.</summary>
    public static long PeakSinceLastTime()
    {
        long peak = Peak();
        if (peak > 0)
        {
            File.WriteAllText("/proc/self/clear_refs", ForgetPeak);
        }

        return peak;
    }
}
