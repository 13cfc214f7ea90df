using System.Globalization;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting;

/// <summary>The settings of a catalog. Use the same on every node, except for <see cref="Join"/>.</summary>
public sealed class RaftCatalogOptions
{
    /// <summary>How many nodes hold each stream, if there are that many. After a change, existing streams grow or shrink.</summary>
    public int Replicas { get; set; } = CatalogState.DefaultReplicas;

    /// <summary>Creating a stream is refused while the catalog has this many.</summary>
    public int MaxStreams { get; set; } = 10_000;

    /// <summary>How long a call of <see cref="RaftCatalog{TCommand}"/> retries before it throws <see cref="TimeoutException"/>.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Overrides of <c>raft-actors.stream-defaults</c> for each stream of the catalog, as HOCON.</summary>
    public string? Settings { get; set; }

    /// <summary>
    /// The first of the 16,777,216 stream ids that the catalog assigns; null for a range that is derived from its name. Set it if the start
    /// is refused because another stream has an id in that range. It cannot be changed later.
    /// </summary>
    public uint? FirstId { get; set; }

    /// <summary>Like <see cref="RaftNodeOptions.Join"/>, for this catalog only.</summary>
    public bool Join { get; set; }

    internal uint FirstIdOf(string name) => FirstId ?? CatalogState.DefaultFirstId(name);

    internal void Check(string name)
    {
        const uint MaxFirstId = uint.MaxValue - CatalogKey.IdCount;
        Require(Replicas >= 1, nameof(Replicas), Replicas, "must be at least 1");
        Require(MaxStreams >= 1, nameof(MaxStreams), MaxStreams, "must be at least 1");
        Require(Timeout > TimeSpan.Zero && Timeout <= TimeSpan.FromDays(1), nameof(Timeout), Timeout, "must be positive, up to a day");
        Require(FirstId is null or (>= 1 and <= MaxFirstId), nameof(FirstId), FirstId, $"must be from 1 to {MaxFirstId}");

        void Require(bool holds, string option, object? value, string allowed)
        {
            if (!holds)
            {
                string? text = Convert.ToString(value, CultureInfo.InvariantCulture);
                throw new RaftConfigurationException($"{option} of catalog {name}", text, allowed);
            }
        }
    }
}
