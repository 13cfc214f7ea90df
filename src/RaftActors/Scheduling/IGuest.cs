using Akka.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>Work that calls user code, and runs on a consensus thread for as long as that code is fast.</summary>
internal interface IGuest : IRunnable
{
    /// <summary>Where the scheduler records how long the runs of this code take.</summary>
    Pace Pace { get; }

    /// <summary>A run may take this long, or <see cref="Pace.Long"/> if that is more, before it counts as a slow one.</summary>
    TimeSpan Allowance => TimeSpan.Zero;

    /// <summary>Runs it on its own threads instead.</summary>
    void Offload();

    /// <summary>The run takes long: whatever need not wait for it continues elsewhere. Called on the watchdog's thread.</summary>
    void OffloadRemaining()
    {
    }
}
