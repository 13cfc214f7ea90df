using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using RaftActors.Hosting.Catalog;
using RaftActors.Hosting.Problems;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting;

/// <summary>Creates, finds and deletes named streams for the whole cluster, from any node. Thread-safe.</summary>
/// <remarks>
/// Calls retry through elections, and throw <see cref="TimeoutException"/> after <see cref="RaftCatalogOptions.Timeout"/>. They throw
/// <see cref="RaftActorsException"/> at once when the catalog has stopped or failed on this node. All of them are safe to repeat.
/// </remarks>
/// <typeparam name="TCommand">The base type of all commands.</typeparam>
public sealed class RaftCatalog<TCommand>
    where TCommand : notnull
{
    private const int MaxNameLength = 200;

    private readonly CatalogHost _host;

    internal RaftCatalog(CatalogHost host) => _host = host;

    private CatalogLink Link => _host.Link;

    /// <summary>Creates a stream unless it exists, and returns it once it has had a leader.</summary>
    /// <param name="name">Up to 200 characters without control characters, compared exactly.</param>
    /// <param name="cancellationToken">Stops waiting, not the creation.</param>
    /// <exception cref="ArgumentException">The name is not allowed.</exception>
    /// <exception cref="CommandRejectedException">The catalog is full.</exception>
    /// <exception cref="RaftActorsException">Too few nodes have the file descriptors or the disk space for it.</exception>
    public Task<CatalogStream<TCommand>> CreateAsync(string name, CancellationToken cancellationToken = default) =>
        CreateAsync(name, [], cancellationToken);

    /// <inheritdoc cref="CreateAsync(string, CancellationToken)"/>
    /// <param name="name">Up to 200 characters without control characters, compared exactly.</param>
    /// <param name="nodes">The nodes that found it; empty to let the catalog choose. The catalog may move it later.</param>
    /// <param name="cancellationToken">Stops waiting, not the creation.</param>
    public Task<CatalogStream<TCommand>> CreateAsync(string name, IEnumerable<NodeId> nodes, CancellationToken cancellationToken = default)
    {
        CheckName(name);
        ArgumentNullException.ThrowIfNull(nodes);
        ImmutableArray<uint> founders = [.. nodes.Select(node => node.Value).Distinct()];
        return _host.CallAsync(
            $"create stream '{name}'",
            async limit =>
            {
                while (true)
                {
                    CatalogState state = await Link.ReadAsync(limit).ConfigureAwait(false);
                    if (state.Find(name) is null)
                    {
                        state = await Link.Capacities.CreateAsync(name, founders, limit).ConfigureAwait(false);
                    }

                    // Null if somebody has deleted it at once.
                    if (await OpenAsync(state.Find(name), limit).ConfigureAwait(false) is { } stream)
                    {
                        return stream;
                    }
                }
            },
            cancellationToken);
    }

    /// <summary>Finds a stream. This costs no network round trip if the stream exists, so it can be called for every request.</summary>
    /// <param name="name">The stream's name.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Null if there is no such stream.</returns>
    public Task<CatalogStream<TCommand>?> FindAsync(string name, CancellationToken cancellationToken = default) =>
        TryGet(name, out CatalogStream<TCommand>? known)
            ? Task.FromResult<CatalogStream<TCommand>?>(known)
            : _host.CallAsync(
                $"find stream '{name}'",
                async limit => await OpenAsync((await Link.ReadAsync(limit).ConfigureAwait(false)).Find(name), limit).ConfigureAwait(false),
                cancellationToken);

    /// <summary>Like <see cref="FindAsync"/>, for a stream that is expected to exist.</summary>
    /// <param name="name">The stream's name.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StreamNotFoundException">There is no such stream.</exception>
    public async Task<CatalogStream<TCommand>> GetAsync(string name, CancellationToken cancellationToken = default) =>
        await FindAsync(name, cancellationToken).ConfigureAwait(false) ?? throw _host.Router.NotFound(name);

    /// <summary>Finds a stream in this node's copy of the catalog, which may lack the latest changes. Never waits.</summary>
    /// <param name="name">The stream's name.</param>
    /// <param name="stream">The stream.</param>
    public bool TryGet(string name, [NotNullWhen(true)] out CatalogStream<TCommand>? stream)
    {
        ArgumentNullException.ThrowIfNull(name);
        stream = _host.WhyNotReady is null && Link.View.State.Find(name) is { } found && IsOpen(found) ? new(_host, found) : null;
        return stream is not null;
    }

    /// <summary>All streams, ordered by name. The list includes every change that was completed before the call.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<IReadOnlyList<CatalogStream<TCommand>>> ListAsync(CancellationToken cancellationToken = default) =>
        _host.CallAsync<IReadOnlyList<CatalogStream<TCommand>>>(
            "list its streams",
            async limit =>
            [
                .. (await Link.ReadAsync(limit).ConfigureAwait(false)).Streams.Values
                    .OrderBy(s => s.Name, StringComparer.Ordinal).Select(s => new CatalogStream<TCommand>(_host, s)),
            ],
            cancellationToken);

    /// <summary>
    /// Lets the stream's durable readers handle the commands that it has acknowledged, deletes it, and waits until the reachable nodes
    /// have deleted its data. The others do so when they return.
    /// </summary>
    /// <param name="name">The stream's name. Creating it again gives a new, empty stream.</param>
    /// <param name="cancellationToken">Stops waiting. The deletion continues if the readers have finished.</param>
    /// <returns>False if there was no such stream.</returns>
    /// <exception cref="TimeoutException">Also when the readers make no progress for that long. Nothing is deleted then.</exception>
    public Task<bool> DeleteAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        return RemoveAsync(name, waitsForReaders: true, cancellationToken);
    }

    /// <summary>Deletes a stream without waiting for its durable readers, which lose what they have not handled.</summary>
    /// <param name="name">The stream's name. Creating it again gives a new, empty stream.</param>
    /// <param name="cancellationToken">Stops waiting, not the deletion.</param>
    /// <returns>False if there was no such stream.</returns>
    public Task<bool> ForceDeleteAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        return RemoveAsync(name, waitsForReaders: false, cancellationToken);
    }

    /// <summary>
    /// Moves all replicas off a node, running or dead, and waits as long as that takes. The node gets no more streams until it is removed
    /// from the catalog's stream and added again. <c>raftactors nodes drain</c> calls this, and then removes the node.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="cancellationToken">Stops waiting, not the moves.</param>
    /// <exception cref="CommandRejectedException">There is no such node, or fewer nodes than replicas would remain.</exception>
    /// <exception cref="RaftActorsException">The host is stopping. The moves continue.</exception>
    public Task DrainAsync(NodeId node, CancellationToken cancellationToken = default) => _host.DrainAsync(node, cancellationToken);

    private static void CheckName(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (string.IsNullOrWhiteSpace(name))
        {
            throw Invalid("must not be blank");
        }

        if (name.Length > MaxNameLength)
        {
            throw Invalid($"may have {MaxNameLength} characters, not {name.Length}");
        }

        // An unpaired surrogate would be stored as U+FFFD, and two names would become one.
        for (int at = 0, length; at < name.Length; at += length)
        {
            if (Rune.DecodeFromUtf16(name.AsSpan(at), out Rune rune, out length) != OperationStatus.Done || Rune.IsControl(rune))
            {
                throw Invalid($"must not contain the character U+{(int)name[at]:X4}");
            }
        }

        ArgumentException Invalid(string why) => Problem.Own(new ArgumentException($"A stream's name {why}.", nameof(name)));
    }

    private async Task<bool> RemoveAsync(string name, bool waitsForReaders, CancellationToken cancellationToken)
    {
        string what = $"delete stream '{name}'";
        TimeSpan began = Link.Now;
        if ((await _host.CallAsync(what, Link.ReadAsync, cancellationToken).ConfigureAwait(false)).Find(name) is not { Id: var id })
        {
            return false;
        }

        // The time that readers take does not count.
        TimeSpan used = Link.Now - began;
        if (waitsForReaders && (Link.Readers.Count > 0 || Link.KnownReaders.Any()))
        {
            await _host.WaitForReadersAsync(what, id, cancellationToken).ConfigureAwait(false);
        }

        return await _host.CallAsync(
            what,
            async limit =>
            {
                await Link.WriteAsync(new CatalogCommand.Delete(id), limit).ConfigureAwait(false);
                CatalogLink.OnDeleted(id);
                await Link.View.UntilAsync(s => !s.Nodes.Values.Any(n => n.IsUp && n.Obsolete.Contains(id)), limit).ConfigureAwait(false);
                return true;
            },
            used,
            cancellationToken).ConfigureAwait(false);
    }

    // On a founder, the caller should find the local replica.
    private bool IsOpen(Placement stream) =>
        stream.IsFounded && (stream.Version > 0 || !stream.IsHeldBy(Link.Self) || _host.Replicas.HasTriedToStart(stream.Id));

    private async Task<CatalogStream<TCommand>?> OpenAsync(Placement? stream, CancellationToken limit)
    {
        if (stream is null)
        {
            return null;
        }

        CatalogState state = await Link.View.UntilAsync(s => s.Find(stream.Id) is not { } now || IsOpen(now), limit).ConfigureAwait(false);
        return state.Find(stream.Id) is { } open ? new CatalogStream<TCommand>(_host, open) : null;
    }
}
