using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>
/// Stores a catalog as JSON: each entry is a <see cref="CatalogCommand"/>, and a snapshot is a <see cref="Snapshot"/>. A reply is empty,
/// or the reason for a refusal. An unknown command or field stops the member, which would otherwise diverge from newer ones.
/// </summary>
/// <remarks>It uses the byte API, so that the application's serializers and type names have no influence on the format.</remarks>
internal sealed class CatalogStateMachine(Action<CatalogState> publish) : IStateMachine
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectRequiredConstructorParameters = true,
    };

    private CatalogState _state = new();

    public bool SupportsSnapshots => true;

    public CatalogState State => _state;

    public static byte[] Encode(CatalogCommand command) => JsonSerializer.SerializeToUtf8Bytes(command, Json);

    public static byte[] Encode(CatalogState state) => JsonSerializer.SerializeToUtf8Bytes(SnapshotOf(state), Json);

    public static bool IsCommand(ReadOnlySpan<byte> entry) => entry.StartsWith("{\"do\":"u8);

    public static bool IsSnapshot(ReadOnlySpan<byte> start) =>
        start.StartsWith("{\"index\":"u8) && start["{\"index\":"u8.Length..].TrimStart("0123456789"u8).StartsWith(",\"first_id\":"u8);

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            if (Apply(entry.Data.Span, entry.Index.Value) is { } refusal)
            {
                entry.Reply(Encoding.UTF8.GetBytes(refusal));
            }
        }

        publish(_state);
    }

    /// <summary>Returns the reason if the command is refused.</summary>
    public string? Apply(ReadOnlySpan<byte> entry, long index)
    {
        string? refusal = null;
        try
        {
            // An application that mistakes the catalog for one of its streams must not be able to stop it.
            _state = IsCommand(entry)
                ? CatalogRules.Apply(_state, JsonSerializer.Deserialize<CatalogCommand>(entry, Json)!)
                : throw new CommandRejectedException("This is a catalog. Send commands to one of its streams.");
        }
        catch (CommandRejectedException e)
        {
            refusal = e.Message;
        }

        _state = _state with { Index = index };
        return refusal;
    }

    public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
        JsonSerializer.SerializeAsync(destination, SnapshotOf(_state), Json, cancellationToken);

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        Snapshot snapshot = (await JsonSerializer.DeserializeAsync<Snapshot>(source, Json, cancellationToken).ConfigureAwait(false))!;
        publish(_state = new CatalogState
        {
            Index = snapshot.Index,
            FirstId = snapshot.FirstId,
            NextId = snapshot.NextId,
            Replicas = snapshot.Replicas,
            HasSmallTokens = snapshot.SmallTokens,
            Nodes = snapshot.Nodes.ToImmutableSortedDictionary(n => n.Id, n => n),
            Streams = snapshot.Streams.ToImmutableSortedDictionary(s => s.Id, s => s),
            Ids = snapshot.Streams.ToImmutableDictionary(s => s.Name, s => s.Id, StringComparer.Ordinal),
        });
    }

    private static Snapshot SnapshotOf(CatalogState state) =>
        new(state.Index, state.FirstId, state.NextId, state.Replicas, state.Nodes.Values, state.Streams.Values)
        {
            SmallTokens = state.HasSmallTokens,
        };

    private sealed record Snapshot(
        long Index, uint FirstId, uint NextId, int Replicas, IEnumerable<CatalogNode> Nodes, IEnumerable<Placement> Streams)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool SmallTokens { get; init; }
    }
}
