using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>Decides which replicas move. A pure function of the state: the decisions are logged, so the policy may change freely.</summary>
internal sealed class MovePlanner
{
    private readonly CatalogState _state;
    private readonly Dictionary<uint, int> _loads;
    private readonly CatalogNode[] _targets;
    private readonly Func<uint, int>? _maxLoad;

    private MovePlanner(CatalogState state, Func<uint, int>? maxLoad)
    {
        (_state, _maxLoad) = (state, maxLoad);
        _loads = state.Nodes.Values.ToDictionary(n => n.Id, n => n.Load);
        _targets = [.. state.Nodes.Values.Where(n => n is { MayHold: true, IsUp: true })];
    }

    /// <summary>Moves that empty a node or restore the number of replicas come before those that even out the loads.</summary>
    public static List<CatalogCommand.Move> Plan(CatalogState state, int maxMoves, Func<uint, int>? maxLoad = null)
    {
        MovePlanner planner = new(state, maxLoad);
        List<CatalogCommand.Move> repairs = planner.Plan(planner.Repair, maxMoves);
        return repairs.Count > 0 || planner.IsBalanced ? repairs : planner.Plan(planner.Balance, maxMoves);
    }

    private bool IsBalanced => _targets.Length == 0 || _targets.Max(n => n.Load) - _targets.Min(n => n.Load) <= 1;

    private List<CatalogCommand.Move> Plan(Func<Placement, List<uint>?> choose, int maxMoves)
    {
        List<CatalogCommand.Move> moves = [];
        foreach (Placement stream in _state.Streams.Values.TakeWhile(_ => moves.Count < maxMoves))
        {
            if (stream.IsFounded && choose(stream) is [_, ..] nodes && !nodes.ToHashSet().SetEquals(stream.Nodes))
            {
                moves.Add(new CatalogCommand.Move(stream.Id, stream.Version, [.. nodes]));
                nodes.ForEach(node => _loads[node]++);
                foreach (uint node in stream.Nodes)
                {
                    _loads[node]--;
                }
            }
        }

        return moves;
    }

    private List<uint>? Repair(Placement stream)
    {
        // A stream that has to leave a node must not wait for another one that is down. That one may never catch up, or a forced recovery
        // may have excluded it.
        bool isEvacuating = stream.Holders.Any(id => !_state.Nodes[id].MayHold);
        bool mayWait = isEvacuating && stream.Nodes.Any(id => !_state.Nodes[id].IsUp);
        if (!mayWait && stream.Nodes.All(id => _state.Nodes[id].MayHold) && (stream.Nodes.Length == _state.Replicas || !stream.IsSettled))
        {
            return null;
        }

        IEnumerable<uint> staying = stream.Nodes.Where(id => _state.Nodes[id].MayHold).OrderBy(id => (!_state.Nodes[id].IsUp, _loads[id]));

        // A draining node keeps its replica until another node can take it.
        IEnumerable<uint> draining = stream.Nodes.Where(id => _state.Nodes[id] is { IsMember: true, IsDraining: true });
        IEnumerable<uint> first = staying.Where(id => !isEvacuating || _state.Nodes[id].IsUp);
        return [.. first.Concat(Candidates(stream)).Union(staying).Concat(draining).Take(_state.Replicas)];
    }

    private List<uint>? Balance(Placement stream)
    {
        if (!stream.IsSettled || !stream.Nodes.All(id => _state.Nodes[id].IsUp))
        {
            return null;
        }

        uint from = stream.Nodes.MaxBy(id => _loads[id]);
        uint to = Candidates(stream).FirstOrDefault();
        bool helps = to != 0 && !IsFull(to) && _loads[from] > _loads[to] + 1;
        return helps ? [.. stream.Nodes.Replace(from, to)] : null;
    }

    private IEnumerable<uint> Candidates(Placement stream) =>
        _targets.Where(n => !stream.Nodes.Contains(n.Id) && !n.Obsolete.Contains(stream.Id)).Select(n => n.Id)
            .OrderBy(id => (IsFull(id), _loads[id]));

    /// <summary>A repair takes such a node last. Its replica then waits, and says what it lacks.</summary>
    private bool IsFull(uint node) => _loads[node] >= _maxLoad?.Invoke(node);
}
