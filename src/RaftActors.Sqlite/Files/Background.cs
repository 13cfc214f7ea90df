namespace RaftActors.Sqlite.Files;

/// <summary>Runs work that waits for the disk on a thread that ends with it. No pool thread blocks, and an idle store has no thread.</summary>
internal static class Background
{
    private const TaskCreationOptions Options = TaskCreationOptions.LongRunning | TaskCreationOptions.DenyChildAttach;

    public static Task<T> RunAsync<T>(Func<T> work) => Task.Factory.StartNew(work, CancellationToken.None, Options, TaskScheduler.Default);

    public static Task RunAsync(Action work) => Task.Factory.StartNew(work, CancellationToken.None, Options, TaskScheduler.Default);
}
