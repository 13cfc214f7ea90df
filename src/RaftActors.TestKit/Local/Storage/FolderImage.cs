using System.Collections.Immutable;
using RaftActors.Disk;

namespace RaftActors.TestKit.Local;

/// <summary>The files of a member's state folder at one moment, by their relative paths.</summary>
internal sealed record FolderImage(ImmutableDictionary<string, byte[]> Files)
{
    /// <summary>Reads the folder, which need not exist. Its store may be open, but must be idle.</summary>
    public static FolderImage Of(string folder)
    {
        ImmutableDictionary<string, byte[]> files = [];
        foreach (string path in Directory.Exists(folder) ? Directory.GetFiles(folder, "*", SearchOption.AllDirectories) : [])
        {
            files = files.Add(Path.GetRelativePath(folder, path), Read(path));
        }

        return new(files);
    }

    /// <summary>Replaces whatever the folder holds.</summary>
    public void WriteTo(string folder)
    {
        HeldFiles.DeleteFolder(folder);
        foreach ((string name, byte[] bytes) in Files)
        {
            FileInfo file = new(Path.Combine(folder, name));
            file.Directory!.Create();
            File.WriteAllBytes(file.FullName, bytes);
        }
    }

    private static byte[] Read(string path)
    {
        // Lock files are empty, and cannot be opened.
        if (new FileInfo(path).Length == 0)
        {
            return [];
        }

        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        byte[] bytes = new byte[file.Length];
        Array.Resize(ref bytes, file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false));
        return bytes;
    }
}
