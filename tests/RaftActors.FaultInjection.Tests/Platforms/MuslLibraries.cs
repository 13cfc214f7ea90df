using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>
/// The libraries that .NET needs beside musl. Debian has no libstdc++ or OpenSSL for musl, so these are its builds for glibc, with a
/// small library for the functions that musl lacks. glibc itself is never loaded: musl's loader answers to its names.
/// </summary>
internal static class MuslLibraries
{
    private const string Loader = "/lib/ld-musl-x86_64.so.1";

    // libstdc++ asks for glibc's loader by this name, which gets our library into every process.
    private const string Adapter = "ld-linux-x86-64.so.2";

    private static readonly string[] Libraries = ["libstdc++.so.6", "libgcc_s.so.1", "libssl.so.3", "libcrypto.so.3"];

    /// <summary>Fills a folder for <c>LD_LIBRARY_PATH</c>, and fails if musl cannot load all of it.</summary>
    public static async Task InstallAsync(string folder)
    {
        string source = Path.Combine(Published.Sources, "glibc_on_musl.c");
        string[] paths = [.. Libraries.Select(library => Path.Combine(Directory.CreateDirectory(folder).FullName, library))];
        foreach (string path in paths)
        {
            File.CreateSymbolicLink(path, Path.Combine("/usr/lib/x86_64-linux-gnu", Path.GetFileName(path)));
        }

        (await new TestProgram("cc", "-shared", "-fPIC", "-nostdlib", "-o", Adapter, source).In(folder).RunAsync()).MustBe(0);
        TestProgram load = new(Loader, "--library-path", folder, "--preload", string.Join(' ', paths), "--list", paths[0]);
        (await load.RunAsync()).MustBe(0);
    }
}
