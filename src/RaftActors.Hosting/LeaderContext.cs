using Akka.Actor;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting;

/// <summary>What an <see cref="ILeaderService"/> leads.</summary>
public sealed class LeaderContext
{
    private readonly ActorSystem _system;
    private readonly CatalogLink? _catalog;

    internal LeaderContext(ActorSystem system, RaftStream stream, Term term, CatalogLink? catalogLink)
    {
        _system = system;
        _catalog = catalogLink;
        Stream = stream;
        Term = term;
        Name = stream.Definition.Catalog is { } catalog ? stream.Definition.Label[(catalog.Length + 1)..] : stream.Definition.Label;
    }

    /// <summary>The stream's name; for a stream of a catalog, its name in the catalog.</summary>
    public string Name { get; }

    /// <summary>
    /// The fencing token: the term in which the run has begun. Every later run on another node has a higher one. A run may not know
    /// yet that it was replaced, so an outside resource must refuse a term below the highest that it has seen.
    /// </summary>
    public Term Term { get; }

    /// <summary>
    /// A fencing token for a resource that outlives a catalog's stream. Unlike <see cref="Term"/>, it also grows when the name is deleted
    /// and created again, and unlike the stream's id it grows across a restore. It stays below 2^53, unless the catalog was founded with
    /// release 0.4.0 or earlier. For any other stream it is the term.
    /// </summary>
    public long FencingToken => _catalog is null ? Term.Value : FencingTokens.Of(_catalog.View.State, Stream.Id.Value, Term);

    /// <summary>This node's member of the stream. It is a follower if the leader does not have the service.</summary>
    public RaftStream Stream { get; }

    /// <summary>The same member with typed commands and queries.</summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    public RaftStream<TCommand> Typed<TCommand>()
        where TCommand : notnull => Stream.Typed<TCommand>(_system);
}
