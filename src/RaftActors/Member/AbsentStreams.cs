using System.Collections.Concurrent;
using Akka.Actor.Setup;

namespace RaftActors.Internal.Members;

/// <summary>
/// The declared streams that a node has not started yet, or has stopped because it shuts down. It answers operators meanwhile, and a
/// request for all its streams must not silently leave these out. Hosting declares them before the actor system exists. Thread-safe.
/// </summary>
internal sealed class AbsentStreams : Setup
{
    public const string Cause = "the node is starting or stopping";

    private readonly ConcurrentDictionary<string, bool> _names = new(StringComparer.Ordinal);

    public string[] Names => [.. _names.Keys.Order(StringComparer.Ordinal)];

    public void Add(string name) => _names[name] = true;

    public void Remove(string name) => _names.TryRemove(name, out _);
}
