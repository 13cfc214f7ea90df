namespace RaftActors.Hosting.Tests.Health;

/// <summary>What goes wrong on one <see cref="SupervisedNode"/>. Null lets the operation succeed.</summary>
public sealed class Faults
{
    public Exception? JournalWrite { get; set; }

    public Exception? JournalRead { get; set; }

    public Exception? Apply { get; set; }

    /// <summary>Journal writes wait for this task.</summary>
    public Task Disk { get; set; } = Task.CompletedTask;

    /// <summary>Added to every amount, so that this member's state differs from the others'.</summary>
    public long Drift { get; set; }

    /// <summary>The state cannot be saved as a snapshot.</summary>
    public bool SavesNull { get; set; }
}
