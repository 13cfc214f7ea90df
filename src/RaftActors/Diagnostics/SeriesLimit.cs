using System.Collections.Concurrent;
using RaftActors.Internal.Configuration;
using Tag = System.Collections.Generic.KeyValuePair<string, object?>;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// Keeps one counter or histogram within OpenTelemetry's 2,000 series, where the SDK would merge further ones and drop all their tags.
/// Streams that come too late share the name <c>catalog/*</c>, or <c>*</c> if they are declared. Thread-safe.
/// </summary>
internal sealed class SeriesLimit
{
    // Tenants leave room for declared streams, and those for the shared series.
    private const int ForTenants = 1500;
    private const int ForDeclared = 1800;

    private readonly ConcurrentDictionary<SeriesKey, Tag[]> _series = new();
    private int _named;

    /// <summary>The tags of a measurement. Allocates only for a new series.</summary>
    public Tag[] TagsOf(StreamContext member, Tag? more = null)
    {
        SeriesKey key = SeriesKey.Of(member, more);
        if (_series.TryGetValue(key, out Tag[]? known))
        {
            return known;
        }

        if (Volatile.Read(ref _named) < (member.Definition.IsDeclared ? ForDeclared : ForTenants))
        {
            Interlocked.Increment(ref _named);
            return _series.GetOrAdd(key, With(member.Tags, more));
        }

        key = key with { Stream = member.Definition.Catalog, IsShared = true };
        return _series.TryGetValue(key, out known) ? known : _series.GetOrAdd(key, With([SharedName(key.Stream), member.Tags[1]], more));
    }

    private static Tag SharedName(string? catalog) => new(StreamContext.StreamTag, catalog is null ? "*" : $"{catalog}/*");

    private static Tag[] With(Tag[] tags, Tag? more) => more is { } tag ? [.. tags, tag] : tags;
}

/// <summary>What tells the series of one instrument apart.</summary>
internal readonly record struct SeriesKey(string? Stream, uint Node, object? More, bool IsShared = false)
{
    public static SeriesKey Of(StreamContext member, Tag? more) => new((string?)member.Tags[0].Value, member.Self.Value, more?.Value);
}
