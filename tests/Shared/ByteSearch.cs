using System.Text;

namespace RaftActors.Tests.Shared;

/// <summary>Looks for a text in the raw bytes of files, as UTF-8 and as UTF-16.</summary>
internal static class ByteSearch
{
    /// <summary>The files in or below a folder, or the one file, that hold the text.</summary>
    /// <remarks>Closing a SQLite file drops the locks that this process holds on it. They matter only to other processes.</remarks>
    public static string[] FilesWith(string path, string text)
    {
        string[] files = File.Exists(path) ? [path] : Directory.GetFiles(path, "*", SearchOption.AllDirectories);
        return Array.FindAll(files, file => Holds(Read(file), text));
    }

    public static bool Holds(ReadOnlySpan<byte> bytes, string text) =>
        bytes.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0 || bytes.IndexOf(Encoding.Unicode.GetBytes(text)) >= 0;

    public static byte[] Read(string file)
    {
        try
        {
            // A lock file cannot be opened, and is empty.
            if (new FileInfo(file).Length == 0)
            {
                return [];
            }

            using FileStream stream = new(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] bytes = new byte[stream.Length];
            stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return bytes;
        }
        catch (FileNotFoundException)
        {
            return [];
        }
    }
}
