using RaftActors.Disk;

namespace RaftActors.Storage;

/// <summary>Operating system errors that say that a resource has run out, and that pass when it is available again.</summary>
/// <remarks>The file is part of every assembly that needs it. On Unix, the HResult of an <see cref="IOException"/> is errno.</remarks>
internal static class Shortages
{
    private const int NoMemory = 12;
    private const int SystemOutOfFiles = 23;
    public const int ProcessOutOfFiles = 24;
    public const int NoSpace = 28;
    private const int NoQuotaMacOs = 69;
    private const int NoQuotaLinux = 122;
    private const int TooManyFilesWindows = unchecked((int)0x80070004);
    private const int NotEnoughMemoryWindows = unchecked((int)0x80070008);
    private const int OutOfMemoryWindows = unchecked((int)0x8007000E);
    private const int HandleDiskFullWindows = unchecked((int)0x80070027);
    private const int DiskFullWindows = unchecked((int)0x80070070);
    private const int NoQuotaWindows = unchecked((int)0x8007050F);
    private const int NoSystemResourcesWindows = unchecked((int)0x800705AA);

    /// <summary>A file that another program holds is such a resource too.</summary>
    public static bool IsAny(Exception e) => IsOfSpace(e) || IsOfFiles(e) || IsOfMemory(e) || HeldFiles.MayBeHeld(e);

    public static bool IsOfSpace(Exception e) =>
        e is IOException { HResult: NoSpace or DiskFullWindows or HandleDiskFullWindows or NoQuotaWindows }
        || (e is IOException && e.HResult == (OperatingSystem.IsMacOS() ? NoQuotaMacOs : NoQuotaLinux));

    public static bool IsOfFiles(Exception e) => e is IOException { HResult: SystemOutOfFiles or ProcessOutOfFiles or TooManyFilesWindows };

    // .NET also throws OutOfMemoryException when it lacks the file descriptors to start a thread.
    private static bool IsOfMemory(Exception e) => e is OutOfMemoryException
        or IOException { HResult: NoMemory or NotEnoughMemoryWindows or OutOfMemoryWindows or NoSystemResourcesWindows };
}
