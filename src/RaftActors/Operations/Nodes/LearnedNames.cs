using System.Collections.Concurrent;
using Akka.Actor;
using RaftActors.Internal.Network.Adapter;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>What an operator who names no actor system has learned from the nodes. Thread-safe.</summary>
internal sealed class LearnedNames
{
    private readonly ConcurrentDictionary<string, string> _spellings = new(StringComparer.Ordinal);
    private string? _system;

    /// <summary>
    /// The form in which this node's address was first used, with or without the system's name. Akka.Remote would open a connection for
    /// each form, and the node keeps only the newest.
    /// </summary>
    public string SpellingOf(string address) =>
        _spellings.GetOrAdd(address.Split("://")[0] + address[(address.LastIndexOf('@') + 1)..], address);

    /// <summary>The first node that answers says which cluster is meant, so that no command mixes two applications.</summary>
    /// <param name="node">The address that was dialled.</param>
    /// <param name="system">The name of the actor system that has answered.</param>
    /// <returns>Null unless the node belongs to another.</returns>
    public string? WhyForeign(Address node, string system)
    {
        string first = Interlocked.CompareExchange(ref _system, system, null) ?? system;
        return first == system || node.System != Endpoint.AnySystem
            ? null
            : $"{node} belongs to another cluster: its actor system is named '{system}', and that of another node '{first}'.";
    }
}
