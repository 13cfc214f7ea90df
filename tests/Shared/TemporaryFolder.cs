namespace RaftActors.Tests.Shared;

/// <summary>A folder of a test's own, gone afterwards.</summary>
internal sealed class TemporaryFolder : IDisposable
{
    public TemporaryFolder() => Directory.CreateDirectory(Path);

    public string Path { get; } = System.IO.Path.Combine(System.IO.Path.GetTempPath(), "raftactors-" + Guid.NewGuid().ToString("N"));

    /// <summary>Deletes a folder of a test that is over, if it is there.</summary>
    /// <remarks>Akka's own snapshot store, SQLite and killed processes may still be making a file; who goes on for seconds fails.</remarks>
    public static void Delete(string path)
    {
        for (int attempt = 0; Directory.Exists(path); attempt++)
        {
            try
            {
                Directory.Delete(path, recursive: true);
            }
            catch (IOException) when (attempt < 100)
            {
                Thread.Sleep(50);
            }
        }
    }

    public string File(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose() => Delete(Path);
}
