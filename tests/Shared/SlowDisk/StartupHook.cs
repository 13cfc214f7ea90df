using System.Runtime.InteropServices;

/// <summary>
/// Slows the disk of an unchanged program, on Linux. Name this assembly in <c>DOTNET_STARTUP_HOOKS</c>, and the library built from
/// <c>slow_disk.c</c> in <c>SLOW_DISK_LIBRARY</c>. <c>LD_PRELOAD</c> would not do: .NET looks the calls up in the C library itself.
/// </summary>
/// <remarks>The runtime requires this type's name, outside any namespace.</remarks>
internal static class StartupHook
{
    public static void Initialize()
    {
        string path = Environment.GetEnvironmentVariable("SLOW_DISK_LIBRARY")
            ?? throw new InvalidOperationException("SLOW_DISK_LIBRARY is not set.");
        nint library = NativeLibrary.Load(path);
        AppDomain.CurrentDomain.AssemblyLoad += (_, loaded) =>
        {
            if (loaded.LoadedAssembly.GetName().Name?.StartsWith("RaftActors", StringComparison.Ordinal) == true)
            {
                // What the library does not define is found in the C library, on which it depends.
                NativeLibrary.SetDllImportResolver(loaded.LoadedAssembly, (name, _, _) => name == "libc" ? library : 0);
            }
        };
    }
}
