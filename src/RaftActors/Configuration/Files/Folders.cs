namespace RaftActors.Internal.Configuration.Files;

/// <summary>Compares full paths.</summary>
internal static class Folders
{
    /// <summary>True if the path is the folder, or below it. Links are not followed.</summary>
    public static bool Contains(string folder, string path)
    {
        string relative = Path.GetRelativePath(folder, path);
        return !Path.IsPathRooted(relative) && relative.Split(Path.DirectorySeparatorChar)[0] != "..";
    }
}
