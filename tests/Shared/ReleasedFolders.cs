using System.Formats.Tar;
using System.IO.Compression;

namespace RaftActors.Tests.Shared;

/// <summary>Data folders that an earlier release has written, unpacked for one test. <c>ReleasedData/README.md</c> says what is in them.</summary>
internal sealed class ReleasedFolders : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public ReleasedFolders(string archive)
    {
        using FileStream file = File.OpenRead(System.IO.Path.Combine(AppContext.BaseDirectory, "ReleasedData", archive));
        using GZipStream unpacked = new(file, CompressionMode.Decompress);
        TarFile.ExtractToDirectory(unpacked, Path, overwriteFiles: false);
    }

    public string Path => _folder.Path;

    public void Dispose() => _folder.Dispose();
}
