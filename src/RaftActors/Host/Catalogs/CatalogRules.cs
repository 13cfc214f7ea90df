using System.Collections.Immutable;
using RaftActors.Internal.Members;
using static RaftActors.Internal.Host.Catalogs.CatalogCommand;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>What each command does. Logs are replayed with these rules, so a different behaviour needs a new command.</summary>
internal static class CatalogRules
{
    /// <exception cref="CommandRejectedException">The command is refused.</exception>
    public static CatalogState Apply(CatalogState state, CatalogCommand command) => command switch
    {
        Survey survey => OnSurvey(state, survey),
        Register register => OnRegister(state, register),
        Create create => state.Find(create.Name) is null ? OnCreate(state, create) : state,
        Delete delete when state.Find(delete.Stream) is { } stream => state.Replace(stream, null),
        Drain drain => OnDrain(state, drain.Node),
        Move move when At(state, move.Stream, move.Version) is { IsFounded: true } stream && IsPossible(state, stream, move.Nodes) =>
            Relocate(state, stream, move.Nodes),
        Settle settle when At(state, settle.Stream, settle.Version) is { } stream =>
            state.Replace(stream, stream with { Leaving = [], IsSettled = true }),
        Evict evict when At(state, evict.Stream, evict.Version) is { Nodes.Length: > 1 } stream && stream.Nodes.Contains(evict.Node) =>
            Relocate(state, stream, stream.Nodes.Remove(evict.Node)),
        Release release when state.Nodes.TryGetValue(release.Node, out CatalogNode? node) =>
            state.With(node with { Obsolete = node.Obsolete.Remove(release.Stream) }),
        UseSmallTokens when state.FirstId == 0 => state with { HasSmallTokens = true },

        // It was overtaken by another command.
        _ => state,
    };

    private static Placement? At(CatalogState state, uint id, int version) =>
        state.Find(id) is { } stream && stream.Version == version ? stream : null;

    private static CatalogState OnSurvey(CatalogState state, Survey survey)
    {
        state = state.FirstId == 0 ? state with { FirstId = survey.FirstId, NextId = survey.FirstId } : state;
        foreach (CatalogNode gone in state.Nodes.Values.Where(n => !survey.Nodes.Any(s => s.Id == n.Id)))
        {
            state = state.With(gone with { IsMember = false, IsDraining = false });
        }

        foreach (SurveyedNode seen in survey.Nodes)
        {
            CatalogNode node = state.Nodes.GetValueOrDefault(seen.Id) ?? new CatalogNode(seen.Id, seen.Address);
            state = state.With(node with { Address = seen.Address, IsMember = true, IsAway = seen.IsAway });
        }

        return state with { Replicas = survey.Replicas };
    }

    private static CatalogState OnRegister(CatalogState state, Register register) =>
        state.Nodes.TryGetValue(register.Node, out CatalogNode? node) && node.Incarnation != register.Incarnation
            ? state.With(node with { Incarnation = register.Incarnation, FoundsFrom = node.Incarnation == 0 ? 0 : state.NextId })
            : state;

    private static CatalogState OnCreate(CatalogState state, Create create)
    {
        if (state.Streams.Count >= create.MaxStreams)
        {
            throw new CommandRejectedException(
                $"Stream '{create.Name}' was not created: the catalog has {state.Streams.Count} streams. Delete one, or raise MaxStreams.");
        }

        if (state.NextId - state.FirstId >= CatalogKey.IdCount)
        {
            throw new CommandRejectedException(
                $"Stream '{create.Name}' was not created: the catalog has used all its {CatalogKey.IdCount} ids. Add another catalog.");
        }

        CatalogNode[] candidates = [.. state.Nodes.Values.Where(n => n.MayHold)];
        if (candidates.Length == 0 || create.Nodes.Except(candidates.Select(n => n.Id)).Any())
        {
            string wanted = create.Nodes.IsEmpty ? string.Empty : $" on nodes {string.Join(", ", create.Nodes)}";
            throw new CommandRejectedException(
                $"Stream '{create.Name}' was not created{wanted}: the nodes that take streams are "
                + $"[{string.Join(", ", candidates.Select(n => n.Id))}].");
        }

        Placement stream = new(state.NextId, create.Name, create.Nodes.IsEmpty ? Choose(state, candidates) : create.Nodes);
        return state.Replace(null, stream) with { NextId = state.NextId + 1 };
    }

    private static ImmutableArray<uint> Choose(CatalogState state, CatalogNode[] candidates)
    {
        // The id breaks ties, so that neither the sets of nodes nor the first leaders are always the same.
        ulong Turn(CatalogNode node) => Mix(Mix(((ulong)state.NextId << 32) | node.Id));
        IEnumerable<CatalogNode> chosen = candidates.OrderBy(n => (!n.IsUp, n.Load, Turn(n))).Take(state.Replicas);
        return [.. chosen.OrderBy(n => (!n.IsUp, Turn(n))).Select(n => n.Id)];

        static ulong Mix(ulong bits) => (bits ^ (bits >> 29)) * 0x9E3779B97F4A7C15;
    }

    private static CatalogState OnDrain(CatalogState state, uint id)
    {
        if (!state.Nodes.TryGetValue(id, out CatalogNode? node))
        {
            throw new CommandRejectedException(
                $"There is no node {id}; the nodes are {string.Join(", ", state.Nodes.Values.Where(n => n.IsMember).Select(n => n.Id))}.");
        }

        int others = state.Nodes.Values.Count(n => n.MayHold && n.Id != id);
        return !node.MayHold ? state
            : others >= state.Replicas ? state.With(node with { IsDraining = true })
            : throw new CommandRejectedException(
                $"Node {id} is not drained: {others} nodes would remain for {state.Replicas} replicas. "
                + "Replace the node, add another one first, or lower Replicas.");
    }

    private static bool IsPossible(CatalogState state, Placement stream, ImmutableArray<uint> nodes) =>
        !nodes.IsEmpty && nodes.Except(stream.Nodes).All(id => state.Nodes[id] is { MayHold: true } n && !n.Obsolete.Contains(stream.Id));

    private static CatalogState Relocate(CatalogState state, Placement stream, ImmutableArray<uint> nodes) => state.Replace(
        stream,
        stream with { Nodes = nodes, Leaving = [.. stream.Holders.Except(nodes)], Version = stream.Version + 1, IsSettled = false });
}
