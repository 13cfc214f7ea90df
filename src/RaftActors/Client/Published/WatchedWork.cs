using System.Collections.Immutable;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Published;

/// <summary>Work outside a member's actors that degrades it when stuck, such as a durable reader. Thread-safe.</summary>
internal sealed class WatchedWork
{
    private ImmutableArray<Func<StallCheck, string?>> _all = [];

    /// <summary>What is known about the work that only one member does at a time.</summary>
    public JobBoard Jobs { get; } = new();

    /// <param name="whyStuck">Null while all is well. The node's actor calls it, so it must return at once.</param>
    /// <param name="until">Cancelled when the work is over.</param>
    public void Add(Func<StallCheck, string?> whyStuck, CancellationToken until) => until.Register(Watch(whyStuck));

    /// <summary>Returns the action to call when the work is over.</summary>
    public Action Watch(Func<StallCheck, string?> whyStuck)
    {
        ImmutableInterlocked.Update(ref _all, all => all.Add(whyStuck));
        return () => ImmutableInterlocked.Update(ref _all, all => all.Remove(whyStuck));
    }

    public string? WhyStuck(StallCheck check)
    {
        string? reasons = null;
        foreach (Func<StallCheck, string?> whyStuck in _all)
        {
            if (whyStuck(check) is { } why)
            {
                reasons = reasons is null ? why : $"{reasons}; {why}";
            }
        }

        return reasons;
    }
}
