using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftActors.Sqlite.Native;

/// <summary>A file that is empty and needs no locks, as the basis of file systems whose files are not on a disk.</summary>
internal static unsafe class EmptyFile
{
    /// <summary>The caller adds <see cref="VfsMethods.Write"/>. They are never freed.</summary>
    public static VfsMethods* NewMethods()
    {
        VfsMethods* methods = (VfsMethods*)NativeMemory.Alloc((nuint)sizeof(VfsMethods));
        *methods = new VfsMethods
        {
            Version = 1,
            Close = &Zero,
            Read = &ReadNothing,
            Truncate = &Truncate,
            Sync = &Ignore,
            Size = &Size,
            Lock = &Ignore,
            Unlock = &Ignore,
            IsReserved = &IsReserved,
            Control = &Control,
            SectorSize = &Zero,
            Characteristics = &Zero,
        };
        return methods;
    }

    /// <summary>Says that no file exists.</summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    public static int Access(Vfs* vfs, byte* name, int flags, int* exists) => *exists = 0;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int ReadNothing(VfsFile* file, byte* bytes, int length, long offset)
    {
        new Span<byte>(bytes, length).Clear();
        return ResultCodes.ShortRead;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Size(VfsFile* file, long* size) => (int)(*size = 0);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int IsReserved(VfsFile* file, int* isReserved) => *isReserved = 0;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Control(VfsFile* file, int operation, void* argument) => ResultCodes.NotFound;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Truncate(VfsFile* file, long size) => ResultCodes.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Ignore(VfsFile* file, int argument) => ResultCodes.Ok;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Zero(VfsFile* file) => 0;
}
