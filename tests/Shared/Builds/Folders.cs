namespace RaftActors.Tests.Shared.Builds;

/// <summary>Operations on whole folders.</summary>
internal static class Folders
{
    /// <summary>Deletes a folder, if it exists.</summary>
    public static void Delete(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Replaces the target with a copy of the source.</summary>
    public static void Mirror(string source, string target)
    {
        Delete(target);
        foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(target, Path.GetRelativePath(source, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }
}
