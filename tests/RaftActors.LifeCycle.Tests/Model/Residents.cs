using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>The sharded entities and singletons that run. Each runs at most once, and its fencing token never goes back.</summary>
internal sealed class Residents
{
    private readonly List<Resident> _running = [];
    private readonly Dictionary<string, long> _tokens = [];

    /// <summary>Returns what ends its stay.</summary>
    /// <param name="id">Its persistence ID.</param>
    /// <param name="token">Its fencing token.</param>
    /// <param name="host">Where it runs, for messages.</param>
    /// <param name="counts">False once its process has ended or was frozen, against which only the token protects.</param>
    public Action Enter(string id, long token, string host, Func<bool> counts)
    {
        Resident resident = new(id, host, counts);
        if (counts())
        {
            Resident? rival = _running.Find(other => other.Id == id && other.Counts());
            ThrowUnless(rival is null, "an actor runs twice", () => $"{id} on {host} and on {rival!.Host}");
            ThrowUnless(token >= _tokens.GetValueOrDefault(id), "lease token went back", () => $"{id} has {token} after {_tokens[id]}");
            _tokens[id] = token;
            _running.Add(resident);
        }

        return () => _running.Remove(resident);
    }

    private sealed record Resident(string Id, string Host, Func<bool> Counts);
}
