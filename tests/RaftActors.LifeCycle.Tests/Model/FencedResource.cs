using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>A resource outside the service, which outlives restores and remembers the tokens that it has seen.</summary>
internal sealed class FencedResource
{
    /// <summary>The lock that is taken in storms, and after each step.</summary>
    public const string ContendedLock = "contended";

    private readonly List<(string Name, StreamId Stream, long Term, int History)> _leaders = [];
    private readonly Dictionary<string, long> _lockTokens = [];

    /// <summary>After a restore or a recovery, the tokens of tenants are ordered by the date. The guarantees name this limit.</summary>
    public bool HasSeenWrongClock { get; set; }

    public void Lead(string name, StreamId stream, long token, int history)
    {
        _leaders.Add((name, stream, token, history));
    }

    /// <summary>Each holder of a name has a greater token than all earlier ones.</summary>
    public void Lock(long token, string name = ContendedLock)
    {
        long highest = _lockTokens.GetValueOrDefault(name);
        ThrowUnless(token > highest, "lock token went back", () => $"'{name}' has {token} after {highest}");
        _lockTokens[name] = token;
    }

    /// <summary>Within a stream, a former leader may arrive late and be refused. One of a later history or stream must never be.</summary>
    public void VerifyTerms()
    {
        foreach (var same in _leaders.GroupBy(l => (l.Stream, l.Term)))
        {
            ThrowUnless(same.Count() == 1, "term repeats", () => $"{same.First().Name} had two leaders in term {same.Key.Term}");
        }

        foreach (var leader in _leaders)
        {
            long highest = _leaders
                .Where(l => l.Name == leader.Name && (l.History, l.Stream).CompareTo((leader.History, leader.Stream)) < 0)
                .Select(l => l.Term).DefaultIfEmpty().Max();
            ThrowUnless(leader.Term < 1L << 53, "token is not exact as a double", () => $"{leader.Name} has {leader.Term}");
            bool isExcused = HasSeenWrongClock && leader.History > 0 && leader.Name != IAppClient.Orders;
            ThrowUnless(
                leader.Term > highest || isExcused, "term went back", () => $"{leader.Name} has term {leader.Term} after {highest}");
        }
    }
}
