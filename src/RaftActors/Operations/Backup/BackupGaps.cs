using System.Text.Json;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>What a backup knows that it lacks: the payload of its end record, as JSON. A backup without gaps has an empty one.</summary>
/// <param name="Missing">Streams that could not be copied.</param>
/// <param name="Deleted">Streams that a catalog in the file lists, but that were deleted before their turn came.</param>
internal sealed record BackupGaps(IReadOnlyList<MissingStream> Missing, IReadOnlyList<StreamId> Deleted)
{
    /// <summary>The JSON options of the end record. They reject a payload in which a required value is missing or null.</summary>
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
    };

    /// <summary>The value for a complete backup, which lists no stream as missing or deleted.</summary>
    public static BackupGaps None { get; } = new([], []);

    /// <summary>Decodes the payload of a backup's end record; null if it is invalid. An empty payload means no gaps.</summary>
    public static BackupGaps? Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            if (bytes.IsEmpty)
            {
                return None;
            }

            if (JsonSerializer.Deserialize<Stored>(bytes, Json) is not { } stored || Array.Exists(stored.Missing, m => m is null))
            {
                return null;
            }

            return new BackupGaps(
                [.. stored.Missing.Select(m => new MissingStream(new StreamId(m.Id), m.Name, m.Reason))],
                [.. stored.Deleted.Select(id => new StreamId(id))]);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Encodes the payload of a backup's end record: JSON, or no bytes if there are no gaps.</summary>
    public byte[] Encode() => Missing.Count + Deleted.Count == 0 ? [] : JsonSerializer.SerializeToUtf8Bytes(
        new Stored([.. Missing.Select(m => new StoredStream(m.Id.Value, m.Name, m.Reason))], [.. Deleted.Select(id => id.Value)]), Json);

    /// <summary>The gaps as they are stored in JSON. The names of its properties are part of the format.</summary>
    private sealed record Stored(StoredStream[] Missing, uint[] Deleted);

    /// <summary>A missing stream as it is stored in JSON. The names of its properties are part of the format.</summary>
    private sealed record StoredStream(uint Id, string? Name, string Reason);
}
