using System.Text;
using RaftActors.Disk;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// The file in a node's state directory that names the backup folder which it has used. If that is missing at a start, its mount has
/// failed, and the node must not create it on its own disk. The methods block.
/// </summary>
internal static class FolderMemo
{
    private const string FileName = "backup-folder";

    public static bool Names(string? stateDirectory, string folder) =>
        stateDirectory is not null && Path.Combine(stateDirectory, FileName) is var path
        && File.Exists(path) && File.ReadAllText(path) == folder;

    public static void Write(string? stateDirectory, string folder)
    {
        try
        {
            if (stateDirectory is not null && !Names(stateDirectory, folder))
            {
                DiskSync.CreateFolder(stateDirectory);
                string path = Path.Combine(stateDirectory, FileName);
                using FileStream file = OwnerOnly.Open(path, FileMode.Create, FileAccess.Write, FileShare.Read);
                file.Write(Encoding.UTF8.GetBytes(folder));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A node whose own disk is full needs its backups all the more. The next start tries again.
        }
    }
}
