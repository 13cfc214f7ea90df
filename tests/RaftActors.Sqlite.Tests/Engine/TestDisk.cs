using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Tests.Engine;

internal enum DiskCall
{
    Write,
    Truncate,
    Sync,
    Delete,
}

internal sealed record DiskStep(DiskCall Call, string File, long Offset = 0, byte[]? Bytes = null);

/// <summary>Sees what SQLite does to the files of one folder, and can delay it or make it fail. A sync is only recorded.</summary>
internal sealed unsafe class TestDisk : IDisposable
{
    private static readonly ConcurrentDictionary<string, TestDisk> Disks = new();
    private static readonly ConcurrentDictionary<nint, (string Path, nint Methods)> Files = new();
    private static readonly ConcurrentDictionary<nint, nint> Wrappers = new();
    private static readonly Vfs* System = Sqlite3.sqlite3_vfs_find(null);

    private readonly List<DiskStep> _steps = [];
    private readonly string _name;
    private readonly bool _isRecorded;

    public TestDisk(string folder, bool isRecorded)
    {
        // By its name, which is unique, because SQLite resolves links in the path.
        (_name, _isRecorded) = (Path.GetFileName(folder), isRecorded);
        Disks[_name] = this;
    }

    public static string Vfs { get; } = Register();

    /// <summary>Runs before each call, on its thread. A result other than 0 is the error of that call.</summary>
    public Func<DiskStep, int>? Before { get; set; }

    public DiskStep[] Steps
    {
        get
        {
            lock (_steps)
            {
                return [.. _steps];
            }
        }
    }

    /// <summary>The files after a crash. What was synced stays; of every other write and truncation, the caller decides.</summary>
    public static Dictionary<string, MemoryStream> After(ReadOnlySpan<DiskStep> steps, Func<bool> survives)
    {
        Dictionary<string, int> syncedAt = [];
        for (int i = 0; i < steps.Length; i++)
        {
            if (steps[i].Call == DiskCall.Sync)
            {
                syncedAt[steps[i].File] = i;
            }
        }

        Dictionary<string, MemoryStream> files = [];
        for (int i = 0; i < steps.Length; i++)
        {
            DiskStep step = steps[i];
            MemoryStream file = CollectionsMarshal.GetValueRefOrAddDefault(files, step.File, out _) ??= new();
            if (step.Call == DiskCall.Delete)
            {
                files.Remove(step.File);
            }
            else if (step.Call != DiskCall.Sync && (i < syncedAt.GetValueOrDefault(step.File) || survives()))
            {
                file.SetLength(step.Call == DiskCall.Truncate ? step.Offset : file.Length);
                file.Position = step.Offset;
                file.Write(step.Bytes);
            }
        }

        return files;
    }

    public void Record(DiskStep step)
    {
        lock (_steps)
        {
            _steps.Add(step);
        }
    }

    public void Dispose() => Disks.TryRemove(_name, out _);

    private static string Register() => Native.Vfs.Derive(null, "test-disk", static vfs =>
    {
        vfs->Open = &Open;
        vfs->Delete = &Delete;
    });

    private static int Note(string path, DiskStep step)
    {
        if (Path.GetFileName(Path.GetDirectoryName(path)) is not { } folder || !Disks.TryGetValue(folder, out TestDisk? disk))
        {
            return 0;
        }

        step = step with { File = Path.GetFileName(path) };
        int error = disk.Before?.Invoke(step) ?? 0;
        if (error == 0 && disk._isRecorded)
        {
            disk.Record(step);
        }

        return error;
    }

    private static VfsMethods* Original(VfsFile* file) => (VfsMethods*)Files[(nint)file].Methods;

    private static nint Wrap(nint original)
    {
        VfsMethods* methods = (VfsMethods*)NativeMemory.Alloc((nuint)sizeof(VfsMethods));
        *methods = *(VfsMethods*)original;
        methods->Write = &Write;
        methods->Truncate = &Truncate;
        methods->Sync = &Sync;
        return (nint)methods;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* name, VfsFile* file, int flags, int* granted)
    {
        int code = System->Open(System, name, file, flags, granted);
        if (code == 0)
        {
            Files[(nint)file] = (Sqlite3.StringOf(name) ?? "", (nint)file->Methods);
            file->Methods = (VfsMethods*)Wrappers.GetOrAdd((nint)file->Methods, Wrap);
        }

        return code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Delete(Vfs* vfs, byte* name, int syncsFolder) =>
        Note(Sqlite3.StringOf(name)!, new(DiskCall.Delete, "")) is not 0 and var error ? error : System->Delete(System, name, 0);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(VfsFile* file, byte* bytes, int length, long offset) =>
        Note(Files[(nint)file].Path, new(DiskCall.Write, "", offset, new Span<byte>(bytes, length).ToArray())) is not 0 and var error
            ? error
            : Original(file)->Write(file, bytes, length, offset);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Truncate(VfsFile* file, long size) =>
        Note(Files[(nint)file].Path, new(DiskCall.Truncate, "", size)) is not 0 and var error
            ? error
            : Original(file)->Truncate(file, size);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sync(VfsFile* file, int flags) => Note(Files[(nint)file].Path, new(DiskCall.Sync, ""));
}
