using System.Diagnostics;

namespace RaftActors.Disk;

/// <summary>
/// Files that another program has open. On Windows, a virus scanner, an indexer or a backup agent thereby keeps us from opening, renaming
/// or deleting them. Most let go within milliseconds, which <see cref="Retry{T}"/> waits for. A longer hold counts as a shortage.
/// </summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class HeldFiles
{
    // Our own HResult. An application may throw UnauthorizedAccessException too, for reasons that do not pass.
    private const int HeldOrDenied = unchecked((int)0xA2AF0003);
    private const int WouldBlockLinux = 11;
    private const int WouldBlockMacOs = 35;
    private const int AccessDenied = unchecked((int)0x80070005);
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int LockViolation = unchecked((int)0x80070021);
    private const int FolderNotEmpty = unchecked((int)0x80070091);
    private const int DeletePending = unchecked((int)0x8007012F);
    private const int MappedByAnother = unchecked((int)0x800704C8);
    private const int LongestPauseMilliseconds = 100;

    // Short, because other streams may be waiting for the thread.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The timeout for the last step of a backup or an export: a scanner takes a while, and a failure wastes the work.</summary>
    public static TimeSpan AfterLongWork => TimeSpan.FromSeconds(30);

    /// <summary>Whether that is certainly the cause. On Unix, it takes the advisory lock that .NET programs set on their files.</summary>
    public static bool IsHeld(Exception e) => e is IOException
        && (e.HResult is SharingViolation or LockViolation or FolderNotEmpty or DeletePending or MappedByAnother
            || (!OperatingSystem.IsWindows() && e.HResult == (OperatingSystem.IsMacOS() ? WouldBlockMacOs : WouldBlockLinux)));

    /// <summary>Includes Windows' "access denied" from <see cref="Retry{T}"/>, which means a held file or a missing right.</summary>
    public static bool MayBeHeld(Exception e) => IsHeld(e) || e.HResult == HeldOrDenied;

    /// <summary>Repeats an operation for as long as its file is held. It blocks, so only for threads that may wait for the disk.</summary>
    /// <param name="path">The file or folder, for the message: Windows often names none.</param>
    /// <param name="operation">An open, rename or deletion. Never a sync, which may succeed after the data is lost.</param>
    /// <param name="timeout">One second by default.</param>
    /// <exception cref="IOException">It is still held, or the operation has failed otherwise.</exception>
    public static T Retry<T>(string path, Func<T> operation, TimeSpan? timeout = null)
    {
        long begin = Stopwatch.GetTimestamp();
        for (int pause = 1; ; pause = Math.Min(2 * pause, LongestPauseMilliseconds))
        {
            try
            {
                return operation();
            }
            catch (Exception e) when (IsHeld(e) || (OperatingSystem.IsWindows() && e.HResult == AccessDenied))
            {
                if (Stopwatch.GetElapsedTime(begin) >= (timeout ?? DefaultTimeout))
                {
                    // No inner exception: Akka.Persistence passes on only the innermost.
                    string reason = e.Message.TrimEnd('.');
                    throw IsHeld(e)
                        ? new IOException($"{path} is held by another program: {reason}", e.HResult)
                        : new IOException($"{path} is held by another program, or this account lacks a right: {reason}", HeldOrDenied);
                }
            }

            Thread.Sleep(pause);
        }
    }

    /// <inheritdoc cref="Retry{T}"/>
    public static void Retry(string path, Action operation, TimeSpan? timeout = null) => Retry(
        path,
        () =>
        {
            operation();
            return true;
        },
        timeout);

    /// <summary>Deletes a file, if it exists.</summary>
    public static void Delete(string path) => Retry(path, () => File.Delete(path));

    /// <summary>Deletes a folder with its content, if it exists.</summary>
    public static void DeleteFolder(string path) => Retry(path, () =>
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
    });

    /// <summary>Opens a lock file. Null if it has an owner; a program that only reads it is not mistaken for one.</summary>
    public static FileStream? TryLock(string path) => Retry(path, () =>
    {
        try
        {
            // On Unix, only FileShare.None locks exclusively. On Windows, it is enough to keep other writers out.
            FileShare share = OperatingSystem.IsWindows() ? FileShare.Read : FileShare.None;
            return OwnerOnly.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, share, bufferSize: 0);
        }
        catch (IOException e) when (IsHeld(e) && HasOwner(path))
        {
            return null;
        }
    });

    private static bool HasOwner(string path)
    {
        try
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete).Dispose();
            return false;
        }
        catch (IOException e)
        {
            return IsHeld(e);
        }
    }
}
