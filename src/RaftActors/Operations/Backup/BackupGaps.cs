using System.Text.Json;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>What a backup knows that it lacks: the payload of its end record, as JSON. A backup without gaps has an empty one.</summary>
/// <param name="Missing">Streams that could not be copied.</param>
/// <param name="Deleted">Streams that a catalog in the file lists, but that were deleted before their turn came.</param>
internal sealed record BackupGaps(IReadOnlyList<MissingStream> Missing, IReadOnlyList<StreamId> Deleted)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
    };

    public static BackupGaps None { get; } = new([], []);

    /// <summary>Null when the bytes are impossible.</summary>
    public static BackupGaps? Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return bytes.IsEmpty ? None
                : JsonSerializer.Deserialize<Stored>(bytes, Json) is { } stored && Array.TrueForAll(stored.Missing, m => m is not null)
                    ? new([.. stored.Missing.Select(m => new MissingStream(new StreamId(m.Id), m.Name, m.Reason))],
                        [.. stored.Deleted.Select(id => new StreamId(id))])
                    : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Encode() => Missing.Count + Deleted.Count == 0 ? [] : JsonSerializer.SerializeToUtf8Bytes(
        new Stored([.. Missing.Select(m => new StoredStream(m.Id.Value, m.Name, m.Reason))], [.. Deleted.Select(id => id.Value)]), Json);

    private sealed record Stored(StoredStream[] Missing, uint[] Deleted);

    private sealed record StoredStream(uint Id, string? Name, string Reason);
}
