using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftActors.Journal.Storage;

/// <summary>
/// A file that is opened with Linux's <c>O_DIRECT</c>, so that the write-ahead log's writes of whole blocks bypass the page cache.
/// </summary>
internal sealed unsafe class BlockFile : IBlockFile
{
    /// <summary>Linux's flags <c>O_RDWR | O_CLOEXEC</c> for <c>open</c>.</summary>
    private const int ReadWriteCloseOnExec = 0x80002;

    /// <summary>
    /// The value of <c>O_DIRECT</c>, which differs between processors; 0 on other systems than Linux, and where it is not known.
    /// </summary>
    private static readonly int DirectFlag = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 when OperatingSystem.IsLinux() => 0x4000,
        Architecture.Arm64 when OperatingSystem.IsLinux() => 0x10000,
        _ => 0,
    };

    private readonly SafeFileHandle _handle;

    /// <summary>The file's path when it was opened, only for error messages.</summary>
    private readonly string _path;

    private BlockFile(SafeFileHandle handle, string path)
    {
        _handle = handle;
        _path = path;
    }

    /// <summary>
    /// Opens an already open file a second time, for direct IO. Returns null if the operating system or the file system does not allow
    /// that.
    /// </summary>
    /// <param name="file">A handle of the file, which is opened again through <c>/proc</c> because its name may have changed.</param>
    /// <param name="path">The file's path, only for error messages.</param>
    public static BlockFile? TryOpen(SafeFileHandle file, string path)
    {
        if (DirectFlag == 0)
        {
            return null;
        }

        bool hasReference = false;
        try
        {
            file.DangerousAddRef(ref hasReference);
            string pathOfDescriptor = string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{file.DangerousGetHandle()}");
            int descriptor;
            do
            {
                descriptor = NativeMethods.Open(pathOfDescriptor, ReadWriteCloseOnExec | DirectFlag);
            }
            while (descriptor < 0 && Marshal.GetLastPInvokeError() == NativeMethods.ErrorInterrupted);

            return descriptor < 0 ? null : new BlockFile(new SafeFileHandle(descriptor, ownsHandle: true), path);
        }
        finally
        {
            if (hasReference)
            {
                file.DangerousRelease();
            }
        }
    }

    /// <summary>
    /// Writes whole, aligned blocks with <c>pwrite</c>, continuing after an interruption or a short write. Throws a
    /// <see cref="StorageException"/> on an error. The data is durable only after a sync of the file.
    /// </summary>
    public void Write(ReadOnlySpan<byte> blocks, long offset)
    {
        fixed (byte* first = blocks)
        {
            int done = 0;
            while (done < blocks.Length)
            {
                nint written = NativeMethods.Write(_handle, first + done, blocks.Length - done, offset + done);
                if (written < 0 && Marshal.GetLastPInvokeError() == NativeMethods.ErrorInterrupted)
                {
                    continue;
                }

                if (written <= 0)
                {
                    throw new StorageException("Write", _path, written < 0 ? Marshal.GetLastPInvokeError() : NativeMethods.ErrorNoSpace);
                }

                // If a short write has ended within a block, the next one is misaligned, and fails with an error.
                done += (int)written;
            }
        }
    }

    public void Dispose() => _handle.Dispose();
}
