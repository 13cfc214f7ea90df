using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Locks;

/// <summary>What the callers who hold a lock or lease may expect of it.</summary>
internal sealed class Holders(Cluster cluster, Calm calm, LockWatch watch)
{
    private readonly List<Hold> _holds = [];

    /// <summary>Works under the lock for so long, or until it is lost. The caller releases it afterwards.</summary>
    public async Task KeepAsync(Hold hold, double seconds)
    {
        if (hold.IsHeld() && !hold.Process.Machine.IsKilled)
        {
            Admit(hold);
        }

        TimeSpan end = EventLoop.Current.Now + TimeSpan.FromSeconds(seconds);
        while (hold.IsHeld() && EventLoop.Current.Now < end)
        {
            ThrowUnless(!hold.Lost.IsCancellationRequested, "a lost lock is held", hold.ToString);
            bool hasEnded = hold.Process.System.WhenTerminated.IsCompleted && !hold.Process.Machine.IsKilled;
            ThrowUnless(!hasEnded, "a loss is not reported", () => $"{hold}, which has shut down");
            await Task.WhenAny(Task.Delay(TimeSpan.FromSeconds(Math.Min(1, (end - EventLoop.Current.Now).TotalSeconds)), hold.Lost));
        }

        if (!hold.IsHeld())
        {
            await ExpectReportAsync(hold);
        }
    }

    private void Admit(Hold hold)
    {
        // One that was granted in a lost history may overlap with a new holder.
        _holds.RemoveAll(old => !old.IsHeld() || old.Process.Machine.IsKilled || Epochs.MayBeApart(new(old.Token), new(hold.Token)));
        Hold? rival = _holds.Find(hold.Excludes);
        ThrowUnless(rival is null, "a lock has two holders", () => $"{hold}, and {rival}");
        cluster.Resource.Lock(hold.Token, hold.Name + hold.Scope);
        _holds.Add(hold);
    }

    /// <summary>A loss needs a cause, is reported before anybody else could get the lock, and is final.</summary>
    private async Task ExpectReportAsync(Hold hold)
    {
        bool hasCause = hold.Process.IsEnding || !calm.HasLastedSince(EventLoop.Current.Now - watch.Timeout);
        ThrowUnless(hasCause, "a lock is lost without a cause", hold.ToString);
        await Task.WhenAny(Task.Delay(watch.Timeout / 5, hold.Lost));
        ThrowUnless(hold.Lost.IsCancellationRequested, "a loss is not reported", hold.ToString);
        ThrowUnless(!hold.IsHeld(), "a lost lock is held", hold.ToString);
    }
}
