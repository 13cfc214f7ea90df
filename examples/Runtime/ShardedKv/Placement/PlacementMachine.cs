namespace ShardedKv.Placement;

/// <summary>The replicated state of the stream <c>placement</c>. Every server has it, so that each can tell clients where to go.</summary>
internal sealed class PlacementMachine(PlacementView view) : IStateMachine<PlacementCommand, bool>, ISnapshotOf<PlacementMap>
{
    private PlacementMap _map = new();

    /// <summary>True when the command has changed the map.</summary>
    public bool Apply(PlacementCommand command)
    {
        PlacementMap next = command switch
        {
            Register register => OnRegister(register.Server),
            Form form => OnForm(form),
            Lead lead => Change(lead.Shard, s => s.Leader == lead.Server ? s : s with { Leader = lead.Server }),
            Settled settled => Change(settled.Shard, s => s.IsSettled ? s : s with { IsSettled = true }),
            Split split => OnSplit(split.Shard),
            Arrived arrived => OnArrived(arrived),
            HandOver over => Change(over.Shard, s => s.Members.Length == 0 ? s : s with { Members = [], Founders = [] }),
            Relocate relocate => Change(relocate.Shard, s => OnRelocate(s, relocate)),
            _ => throw new CommandRejectedException($"There is no {command.GetType().Name}."),
        };
        if (ReferenceEquals(next, _map))
        {
            return false;
        }

        _map = next with { Version = _map.Version + 1 };
        view.Show(_map);
        return true;
    }

    public PlacementMap Save() => _map;

    public void Load(PlacementMap state)
    {
        _map = state;
        view.Show(state);
    }

    private PlacementMap OnRegister(Server server) => _map.Servers.Contains(server)
        ? _map
        : _map with { Servers = [.. _map.Servers.Where(s => s.Id != server.Id).Append(server).OrderBy(s => s.Id)] };

    private PlacementMap OnForm(Form form)
    {
        if (_map.Shards.Length > 0 || _map.Servers.Length < form.Copies)
        {
            return _map;
        }

        uint[] servers = [.. _map.Servers.Select(s => s.Id)];
        Shard[] shards = [.. Enumerable.Range(0, form.Shards).Select(i =>
        {
            uint[] members = [.. Enumerable.Range(0, form.Copies).Select(c => servers[(i + c) % servers.Length])];
            return new Shard((uint)i + 1, members, members, Leader: 0, IsSettled: true);
        })];
        return _map with
        {
            Shards = shards,
            Slots = [.. Enumerable.Range(0, PlacementMap.SlotCount).Select(s => (uint)(s * form.Shards / PlacementMap.SlotCount) + 1)],
        };
    }

    private PlacementMap OnSplit(uint id)
    {
        int[] slots = [.. Enumerable.Range(0, PlacementMap.SlotCount).Where(s => _map.Slots[s] == id)];
        if (_map.Shards.FirstOrDefault(s => s.Id == id) is not { } shard || slots.Length < 2 || _map.Moves.Length > 0)
        {
            throw new CommandRejectedException($"Shard {id} is not there, has one slot only, or slots are on their way.");
        }

        Shard half = shard with { Id = _map.Shards.Max(s => s.Id) + 1, Founders = shard.Members, Leader = 0, IsSettled = true };
        List<SlotMove> moves = [];
        foreach (int slot in slots[(slots.Length / 2)..])
        {
            if (moves.Count > 0 && moves[^1].Last == slot - 1)
            {
                moves[^1] = moves[^1] with { Last = slot };
            }
            else
            {
                moves.Add(new SlotMove((_map.Version * 1000) + moves.Count + 1, slot, slot, id, half.Id));
            }
        }

        return _map with { Shards = [.. _map.Shards, half], Moves = [.. moves] };
    }

    private PlacementMap OnArrived(Arrived arrived)
    {
        if (_map.Moves.FirstOrDefault(m => m.Number == arrived.Move) is not { } move || arrived.Last < move.First)
        {
            return _map;
        }

        uint[] slots = [.. _map.Slots];
        slots.AsSpan(move.First, arrived.Last - move.First + 1).Fill(move.To);
        IEnumerable<SlotMove> others = _map.Moves.Where(m => m != move);
        return _map with
        {
            Slots = slots,
            Moves = [.. arrived.Last >= move.Last ? others : others.Prepend(move with { First = arrived.Last + 1 })],
        };
    }

    private static Shard OnRelocate(Shard shard, Relocate relocate)
    {
        if (!shard.Members.Contains(relocate.From) || shard.Members.Contains(relocate.To))
        {
            return shard;
        }

        return shard with
        {
            Members = [.. shard.Members.Where(m => m != relocate.From), relocate.To],
            Founders = [.. shard.Founders.Where(f => f != relocate.From && f != relocate.To)],
            IsSettled = false,
        };
    }

    private PlacementMap Change(uint id, Func<Shard, Shard> change)
    {
        int at = Array.FindIndex(_map.Shards, s => s.Id == id);
        if (at < 0 || change(_map.Shards[at]) is var shard && ReferenceEquals(shard, _map.Shards[at]))
        {
            return _map;
        }

        Shard[] shards = [.. _map.Shards];
        shards[at] = shard;
        return _map with { Shards = shards };
    }
}
