using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftActors.Sqlite.Native;

/// <summary>A file system with another clock. Every form of 'now' in SQL, also in defaults and triggers, asks the file system.</summary>
internal static unsafe class ClockVfs
{
    private const long UnixEpochInJulianMilliseconds = 210_866_760_000_000;

    /// <summary>The time of the statement that this thread runs; null for the machine's clock.</summary>
    [field: ThreadStatic]
    public static DateTimeOffset? Now { get; set; }

    /// <summary>How often the statements of this thread have asked for the time.</summary>
    [field: ThreadStatic]
    public static long Reads { get; private set; }

    /// <summary>Returns the name to open databases with.</summary>
    /// <param name="original">The file system that does everything else; null for the operating system's.</param>
    public static string Over(string? original) =>
        Vfs.Derive(original, $"raftactors-clock-{original}", static vfs => vfs->CurrentTime = &CurrentTime);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int CurrentTime(Vfs* vfs, long* time)
    {
        Reads++;
        *time = (Now ?? DateTimeOffset.UtcNow).ToUnixTimeMilliseconds() + UnixEpochInJulianMilliseconds;
        return ResultCodes.Ok;
    }
}
