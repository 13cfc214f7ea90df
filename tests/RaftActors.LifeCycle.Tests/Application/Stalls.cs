using RaftActors.Internal.Client.Requests;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>What goes wrong in the state machines of one process. They block in virtual time, at most until that process ends.</summary>
internal sealed class Stalls
{
    private readonly TaskCompletionSource _ended = new();

    /// <summary>How many reports have started in this process.</summary>
    public int Reports { get; set; }

    /// <summary>How many of them have not ended.</summary>
    public int Running { get; set; }

    /// <summary>Cuts the process off from its disk and the network.</summary>
    public Action KillProcess { get; set; } = () => { };

    public IWitness? Witness { get; set; }

    /// <summary>Runs whenever a state in memory is saved.</summary>
    public Action? OnSave { get; set; }

    /// <summary>The writes and syncs of each <see cref="FaultyStore"/> fail.</summary>
    public bool AreStoresFull { get; set; }

    /// <summary>The <see cref="Tape"/> throws at its next entry.</summary>
    public bool FailsTapeOnce { get; set; }

    /// <summary>How often the stores that were open have been damaged.</summary>
    public int StoreDamages { get; set; }

    /// <summary>Stops the member, as every exception does with <c>stop-on-exception</c>. Other bad commands are skipped.</summary>
    public static Exception Fatal(string message) => new InvalidOperationException(message, new CallAbandonedException());

    public void Block(TimeSpan duration)
    {
        if (_ended.Task.Wait(duration))
        {
            throw Fatal("The process has ended.");
        }
    }

    public void End() => _ended.TrySetResult();
}
