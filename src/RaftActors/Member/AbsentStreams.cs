using System.Collections.Concurrent;
using Akka.Actor.Setup;
using RaftActors.Configuration;

namespace RaftActors.Internal.Members;

/// <summary>
/// The declared streams that a node has not started yet, or has stopped because it shuts down. It answers operators meanwhile, and a
/// request for all its streams must not silently leave these out. Hosting declares them before the actor system exists. Thread-safe.
/// </summary>
internal sealed class AbsentStreams : Setup
{
    public const string Cause = "the node is starting or stopping";

    private readonly ConcurrentDictionary<string, bool> _names = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _waits = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<StreamId, bool> _declaredIds = new();
    private readonly ConcurrentDictionary<CatalogKey, bool> _declaredCatalogs = new();

    public string[] Names => [.. _names.Keys.Order(StringComparer.Ordinal)];

    /// <summary>Why the application's start-up code keeps its host from starting; null if it is not known to.</summary>
    public string? Wait => _waits.OrderBy(wait => wait.Key, StringComparer.Ordinal)
        .Select(wait => $"its start-up code waits for the database {wait.Key}: {wait.Value}").FirstOrDefault();

    /// <param name="database">The database that the start-up code needs.</param>
    /// <param name="reason">Null when the wait has ended.</param>
    public void SetWait(string database, string? reason)
    {
        if (reason is null)
        {
            _waits.TryRemove(database, out _);
        }
        else
        {
            _waits[database] = reason;
        }
    }

    /// <summary>Adds a stream that the application is going to start.</summary>
    public void Declare(string name, StreamId id)
    {
        _declaredIds[id] = true;
        Add(name);
    }

    /// <summary>Adds a catalog that the application is going to start.</summary>
    public void Declare(CatalogKey catalog)
    {
        _declaredCatalogs[catalog] = true;
        Declare(catalog.Name, RaftSettings.IdOf(catalog.Name));
    }

    /// <summary>True for those streams, catalogs and their tenants, also after their start.</summary>
    public bool Declares(StreamId id) => _declaredIds.ContainsKey(id) || _declaredCatalogs.Keys.Any(catalog => catalog.Contains(id));

    public void Add(string name) => _names[name] = true;

    public void Remove(string name) => _names.TryRemove(name, out _);
}
