using System.Globalization;
using KvServer.Resp;
using ShardedKv.Clients;
using ShardedKv.Placement;

namespace ShardedKv.Shards;

/// <summary>
/// The keys of one shard. It does only what concerns slots that it has, so a command that comes to the wrong shard, or too late, does no
/// harm, and none is done twice when slots move.
/// </summary>
internal sealed class ShardStore : IStateMachine<ShardCommand, ShardResult>, ISnapshotOf<ShardState>
{
    private static readonly ShardResult Elsewhere = new(IsHere: false);

    private ShardState _state = new();

    public ShardResult Apply(ShardCommand command)
    {
        switch (command)
        {
            case KeyCommand change:
                return _state.Slots[KeySlot.Of(change.Key)] == ShardState.Here ? Do(change) : Elsewhere;
            case Found found when !_state.IsFounded:
                _state.IsFounded = true;
                Array.ForEach(found.Slots, s => _state.Slots[s] = ShardState.Here);
                return new ShardResult(IsHere: true);
            case Seal seal:
                for (int slot = seal.First; slot <= seal.Last; slot++)
                {
                    if (_state.Slots[slot] == ShardState.Here && _state.Moves.GetValueOrDefault(slot) < seal.Move)
                    {
                        _state.Slots[slot] = ShardState.Sealed;
                        _state.Moves[slot] = seal.Move;
                    }
                }

                return new ShardResult(IsHere: true, Values: SealedBy(seal.Move, seal.First, seal.Last).ToDictionary());
            case Adopt adopt:
                Take(adopt);
                return new ShardResult(IsHere: true);
            case Forget forget:
                foreach ((string key, _) in SealedBy(forget.Move, forget.First, forget.Last).ToArray())
                {
                    _state.Values.Remove(key);
                }

                return new ShardResult(IsHere: true);
            default:
                return new ShardResult(IsHere: true);
        }
    }

    public object Query(object query) => query is Get get && _state.Slots[KeySlot.Of(get.Key)] == ShardState.Here
        ? new ShardResult(IsHere: true, _state.Values.GetValueOrDefault(get.Key))
        : Elsewhere;

    public ShardState Save() => _state;

    public void Load(ShardState state) => _state = state;

    private ShardResult Do(KeyCommand command)
    {
        string? before = _state.Values.GetValueOrDefault(command.Key);
        switch (command)
        {
            case Put put:
                _state.Values[put.Key] = put.Value;
                return new ShardResult(IsHere: true, put.Value);
            case Remove:
                _state.Values.Remove(command.Key);
                return new ShardResult(IsHere: true, before);
            case Increase increase when TryRead(before ?? "0", out long number):
                string after = RedisInteger.TryAdd(number, increase.By, out long sum)
                    ? sum.ToString(CultureInfo.InvariantCulture)
                    : throw new CommandRejectedException(RedisInteger.Overflow);
                _state.Values[increase.Key] = after;
                return new ShardResult(IsHere: true, after);
            default:
                throw new CommandRejectedException("value is not an integer or out of range");
        }
    }

    private static bool TryRead(string text, out long number) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);

    private void Take(Adopt adopt)
    {
        IEnumerable<int> all = Enumerable.Range(adopt.First, adopt.Last - adopt.First + 1);
        HashSet<int> news = [.. all.Where(s => _state.Moves.GetValueOrDefault(s) < adopt.Move)];
        foreach (string old in _state.Values.Keys.Where(k => news.Contains(KeySlot.Of(k))).ToArray())
        {
            _state.Values.Remove(old);
        }

        foreach ((string key, string value) in adopt.Values.Where(v => news.Contains(KeySlot.Of(v.Key))))
        {
            _state.Values[key] = value;
        }

        _state.IsFounded = true;
        foreach (int slot in news)
        {
            _state.Slots[slot] = ShardState.Here;
            _state.Moves[slot] = adopt.Move;
        }
    }

    private IEnumerable<KeyValuePair<string, string>> SealedBy(long move, int first, int last) => _state.Values.Where(v =>
        KeySlot.Of(v.Key) is var slot && slot >= first && slot <= last
        && _state.Slots[slot] == ShardState.Sealed && _state.Moves.GetValueOrDefault(slot) == move);
}

/// <summary>All of it, for snapshots.</summary>
public sealed record ShardState
{
    /// <summary>The slot is here; otherwise it never was, or another shard has it.</summary>
    internal const byte Here = 1;

    /// <summary>The slot is on its way to another shard.</summary>
    internal const byte Sealed = 2;

    public Dictionary<string, string> Values { get; init; } = [];

    public byte[] Slots { get; init; } = new byte[PlacementMap.SlotCount];

    /// <summary>The move that last concerned a slot.</summary>
    public Dictionary<int, long> Moves { get; init; } = [];

    public bool IsFounded { get; set; }
}
