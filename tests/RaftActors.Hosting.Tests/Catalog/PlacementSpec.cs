using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members;
using RaftActors.Tests.Shared;
using static RaftActors.Internal.Host.Catalogs.CatalogCommand;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>The catalog's rules and its planner, without nodes.</summary>
[Trait("Tier", "Quick")]
public sealed class PlacementSpec
{
    private CatalogState _state = new();

    [Fact]
    public void Replacing_a_dead_node_must_move_its_replicas_and_no_others()
    {
        Members(3, 1, 2, 3, 4, 5);
        CreateStreams(1000);
        Assert.All(_state.Nodes.Values, node => Assert.Equal(600, node.Load));
        Assert.Equal(10, _state.Streams.Values.Select(s => string.Join(',', s.Nodes.Order())).Distinct().Count());
        Assert.All(_state.Streams.Values.CountBy(s => s.Nodes[0]), leader => Assert.InRange(leader.Value, 150, 250));

        Members(3, 1, 2, 3, 4, 5, 6);
        Do(new Drain(3));

        Assert.Equal(600, Converge());
        Assert.Equal([600, 600, 0, 600, 600, 600], _state.Nodes.Values.Select(node => node.Load));
    }

    [Fact]
    public void Late_and_repeated_commands_must_change_nothing()
    {
        Members(3, 1, 2, 3, 4);
        Do(new Create("ann", 10, [1, 2, 3]));
        Unchanged(new Move(1, 0, [1, 2, 4]));
        Do(new Settle(1, 0));
        Do(new Move(1, 0, [1, 2, 4]));
        Unchanged(new Settle(1, 0));
        Unchanged(new Evict(1, 0, 2));
        Do(new Settle(1, 1));

        // Node 3 may be deleting its data just now.
        Unchanged(new Move(1, 1, [1, 2, 3]));
        Do(new Delete(1));
        Do(new Create("ann", 10, []));
        Unchanged(new Delete(1));

        void Unchanged(CatalogCommand command) => Assert.Same(_state, CatalogRules.Apply(_state, command));
    }

    [Fact]
    public void Replaying_the_log_must_not_take_the_view_back()
    {
        CatalogView view = new();
        view.Publish(new CatalogState { Index = 9 });
        view.Publish(new CatalogState { Index = 2 });

        Assert.Equal(9, view.State.Index);
    }

    [Fact]
    public void Last_id_must_be_assigned_and_the_next_creation_refused()
    {
        Members(1, 1);
        _state = _state with { NextId = CatalogKey.IdCount };
        Do(new Create("last", 10, []));

        CommandRejectedException refusal = Assert.Throws<CommandRejectedException>(() => Do(new Create("more", 10, [])));

        Assert.Contains("has used all its 16777216 ids", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_history_must_end_with_full_and_even_placements()
    {
        int seed = TestSeed.Fresh();
        Random random = new(seed);
        for (int history = 0; history < 30; history++)
        {
            _state = new CatalogState();
            for (int step = 0; step < 8; step++)
            {
                Members(random.Next(1, 4), [.. Enumerable.Range(1, 7).Where(n => n == 1 || random.Next(3) > 0).Select(n => (uint)n)]);
                CreateStreams(random.Next(6));
                Do(new Delete((uint)random.Next(20)));
                MovePlanner.Plan(_state, random.Next(10)).ForEach(Do);
            }

            Converge();
            CatalogNode[] members = [.. _state.Nodes.Values.Where(node => node.IsMember)];
            bool isRight = _state.Streams.Values.All(s => s.Nodes.Distinct().Count() == Math.Min(_state.Replicas, members.Length))
                && _state.Nodes.Values.All(n => n.Load == _state.RemainingOn(n.Id) && (n.IsMember || n.Load == 0))
                && members.Max(n => n.Load) - members.Min(n => n.Load) <= 1;
            Assert.True(isRight, $"seed {seed}, history {history}: loads {string.Join(',', _state.Nodes.Values.Select(n => n.Load))}");
        }
    }

    private void Do(CatalogCommand command) => _state = CatalogRules.Apply(_state, command);

    private void Members(int replicas, params uint[] nodes)
    {
        Do(new Survey(1, replicas, [.. nodes.Select(id => new SurveyedNode(id, $"host{id}:1", IsAway: false))]));
        Array.ForEach(nodes, id => Do(new Register(id, id)));
    }

    private void CreateStreams(int count)
    {
        for (int i = 0; i < count; i++)
        {
            Do(new Create($"s{_state.NextId}", int.MaxValue, []));
            Do(new Settle(_state.NextId - 1, 0));
        }
    }

    /// <summary>Plays the nodes' part until nothing is planned any more. Returns the number of moves.</summary>
    private int Converge()
    {
        for (int moves = 0; moves < 10_000;)
        {
            _state.Streams.Values.Where(s => !s.IsSettled).Select(s => new Settle(s.Id, s.Version)).ToList().ForEach(Do);
            _state.Nodes.Values.SelectMany(n => n.Obsolete.Select(id => new Release(id, n.Id))).ToList().ForEach(Do);
            List<Move> plan = MovePlanner.Plan(_state, 32);
            if (plan.Count == 0)
            {
                return moves;
            }

            plan.ForEach(Do);
            moves += plan.Count;
        }

        throw new InvalidOperationException("The replicas never stop moving.");
    }
}
