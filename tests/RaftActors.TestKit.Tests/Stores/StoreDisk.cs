using RaftActors.TestKit.Local;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>What a test can see of, and do to, the <see cref="ListStore"/>s of one member.</summary>
internal sealed class StoreDisk
{
    public const int NoSpace = 28;

    private int _tasks;

    /// <summary>Is called before each step with its name, and with whether a crash there leaves other files than one before it.</summary>
    public Action<string, bool> OnStep { get; set; } = static (_, _) => { };

    public Func<bool> FailsSync { get; set; } = static () => false;

    public bool IsFull { get; set; }

    /// <summary>Its tasks end on other threads, as those of a real engine do.</summary>
    public bool HasThreads { get; init; }

    public int Imports { get; set; }

    public FolderImage? LastClosed { get; set; }

    public void Step(string name, bool changesFiles) => OnStep(name, changesFiles);

    public Task Finish() => HasThreads ? Task.Delay(1 + (Interlocked.Increment(ref _tasks) % 3)) : Task.CompletedTask;
}
