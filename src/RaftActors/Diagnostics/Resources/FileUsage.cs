using System.Runtime.InteropServices;
using RaftActors.Storage;

namespace RaftActors.Internal.Diagnostics.Resources;

/// <summary>The file descriptors of a process.</summary>
internal sealed record FileUsage(int Open, int Limit)
{
    private const int NoFileLinux = 7;
    private const int NoFileMacOs = 8;

    /// <summary>Null where there is no such limit, as on Windows, or the system does not say.</summary>
    public static FileUsage? OfProcess()
    {
        bool isLinux = OperatingSystem.IsLinux();
        ulong[] limits = new ulong[2];
        if (!(isLinux || OperatingSystem.IsMacOS()) || !Environment.Is64BitProcess
            || GetLimit(isLinux ? NoFileLinux : NoFileMacOs, limits) != 0)
        {
            return null;
        }

        int limit = (int)Math.Min(limits[0], int.MaxValue);
        try
        {
            // Not /proc/self/fd, whose entries are links: .NET would ask each open file for its type.
            return new FileUsage(Directory.EnumerateFileSystemEntries(isLinux ? "/proc/self/fdinfo" : "/dev/fd").Count(), limit);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Shortages.IsOfFiles(e) ? new FileUsage(limit, limit) : null;
        }
    }

    [DllImport("libc", EntryPoint = "getrlimit")]
    private static extern int GetLimit(int resource, [Out] ulong[] softAndHard);
}
