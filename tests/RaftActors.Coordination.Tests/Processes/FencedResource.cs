using System.Diagnostics;

namespace RaftActors.Coordination.Tests.Processes;

/// <summary>A store that refuses a token lower than one it has seen, and remembers who wrote when. Thread-safe.</summary>
internal sealed class FencedResource
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Name, int Instance), Hold> _holds = [];

    public Hold[] Holds
    {
        get
        {
            lock (_gate)
            {
                return [.. _holds.Values.OrderBy(h => h.Name, StringComparer.Ordinal).ThenBy(h => h.First)];
            }
        }
    }

    /// <summary>For each name, who has the highest token.</summary>
    public Hold[] Current => [.. Holds.GroupBy(h => h.Name).Select(holds => holds.MaxBy(h => h.Token)!)];

    public void Write(int node, string name, long token, int instance, long time, bool isHeld, bool isLast)
    {
        lock (_gate)
        {
            bool isRefused = _holds.Values.Any(other => other.Name == name && other.Token > token);
            Hold hold = _holds.GetValueOrDefault((name, instance)) ?? new Hold(name, node, token, time, time, 0, 0, false);
            _holds[(name, instance)] = hold with
            {
                Last = time,
                LastHeld = isHeld ? time : hold.LastHeld,
                Refused = hold.Refused + (isRefused ? 1 : 0),
                HasStopped = isLast,
            };
        }
    }

    /// <param name="paused">A node that was stopped by a signal, and so could not end its work in time.</param>
    public void AssertOneHolderAtATime(int? paused = null)
    {
        Hold[] holds = Holds;
        foreach ((Hold earlier, Hold later) in holds.Zip(holds.Skip(1), (a, b) => (a, b)).Where(pair => pair.a.Name == pair.b.Name))
        {
            Assert.True(later.Token > earlier.Token, $"The token did not grow from {earlier} to {later}.");
            Assert.True(earlier.LastHeld < later.First, $"{earlier} was told that it held the lease after {later} had started.");
            Assert.True(
                earlier.Last < later.First || earlier.Node == paused,
                $"{earlier} overlaps {later} by {Stopwatch.GetElapsedTime(later.First, earlier.Last)}.");
        }
    }

    /// <summary>The life of one actor.</summary>
    public sealed record Hold(string Name, int Node, long Token, long First, long Last, long LastHeld, int Refused, bool HasStopped);
}
