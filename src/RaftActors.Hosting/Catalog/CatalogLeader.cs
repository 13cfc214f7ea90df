using RaftActors.Internal.Host.Catalogs;
using static RaftActors.Internal.Host.Catalogs.CatalogCommand;

namespace RaftActors.Hosting.Catalog;

/// <summary>The work of a catalog's leader during one term: it records which nodes exist and answer, and starts moves.</summary>
internal sealed class CatalogLeader(CatalogLink catalog, RaftStream stream, Term term)
{
    /// <summary>Each move copies a stream's whole state.</summary>
    private const int MaxMoves = 32;

    /// <summary>After this time a move no longer counts against the limit, so streams without a quorum do not block the others.</summary>
    private static readonly TimeSpan SlowMove = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    // A former leader's survey or plan must not be forwarded to its successor.
    private readonly ProposeOptions _inTerm = new() { ExpectedTerm = term, Forward = false };
    private readonly Dictionary<uint, TimeSpan> _moving = [];
    private (LogIndex Older, LogIndex Recent, TimeSpan At)? _commits;
    private (long Index, int Free) _planned;

    /// <summary>Leads in every term in which this node is the catalog's leader.</summary>
    public static async Task RunAsync(CatalogLink catalog, RaftStream stream, CancellationToken stopping)
    {
        while (true)
        {
            await catalog.View.UntilAsync(_ => stream.LeadingTerm != Term.Zero, stopping).ConfigureAwait(false);
            Term term = stream.LeadingTerm;
            CatalogLeader leader = new(catalog, stream, term);
            while (term != Term.Zero && stream.LeadingTerm == term)
            {
                Task changed = catalog.View.Changed;
                await leader.StepAsync(stopping).ConfigureAwait(false);
                await changed.WaitAsync(Interval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await Task.Delay(catalog.PassInterval, stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task StepAsync(CancellationToken stopping)
    {
        StreamStatus status = await stream.ProbeAsync(stopping).ConfigureAwait(false);
        if (status.Role != Role.Leader || status.Term != term)
        {
            return;
        }

        CatalogState state = catalog.View.State;
        if (state is { FirstId: 0, HasSmallTokens: false })
        {
            await catalog.TryWriteAsync(new UseSmallTokens(), _inTerm, stopping).ConfigureAwait(false);
            if (!(state = catalog.View.State).HasSmallTokens)
            {
                // The first survey would rule them out for good.
                return;
            }
        }

        SurveyedNode[] nodes = Survey(state, status);
        IEnumerable<SurveyedNode> known =
            state.Nodes.Values.Where(n => n.IsMember).Select(n => new SurveyedNode(n.Id, n.Address, n.IsAway));
        if (state.Replicas != catalog.Options.Replicas || !nodes.SequenceEqual(known))
        {
            Survey survey = new(catalog.FirstId, catalog.Options.Replicas, [.. nodes]);
            await catalog.TryWriteAsync(survey, _inTerm, stopping).ConfigureAwait(false);
            return;
        }

        foreach ((uint id, TimeSpan since) in _moving)
        {
            // Without a quorum it copies nothing.
            if (state.Find(id) is not { IsSettled: false } moving || catalog.Now - since > SlowMove
                || 2 * moving.Holders.Count(node => !state.Nodes[node].IsUp) >= Math.Max(2, state.Replicas))
            {
                _moving.Remove(id);
            }
        }

        (long Index, int Free) input = (state.Index, MaxMoves - _moving.Count);
        if (input != _planned)
        {
            List<Move> moves = MovePlanner.Plan(state, input.Free);
            _planned = moves.Count == 0 ? input : default;
            if (moves.Count > 0)
            {
                await catalog.Capacities.RefreshAsync(stopping).ConfigureAwait(false);
                moves = MovePlanner.Plan(catalog.View.State, input.Free, catalog.Capacities.MaxLoadOf);
            }

            moves.ForEach(move => _moving[move.Stream] = catalog.Now);
            await Task.WhenAll(moves.Select(move => catalog.TryWriteAsync(move, _inTerm, stopping))).ConfigureAwait(false);
        }
    }

    private SurveyedNode[] Survey(CatalogState state, StreamStatus status)
    {
        (LogIndex older, LogIndex recent, TimeSpan at) = _commits ??= (LogIndex.Zero, status.CommitIndex, catalog.Now);
        if (catalog.Now - at > CatalogLink.ElectionTimeoutOf(stream))
        {
            _commits = (recent, status.CommitIndex, catalog.Now);
        }

        // A paused process keeps its connections, but stops acknowledging.
        bool IsAway(NodeId id) => status.Peers.FirstOrDefault(p => p.Node == id) is { } peer
            && (!peer.Reachable || peer.Match < (state.Nodes.GetValueOrDefault(id.Value) is { IsAway: true } ? recent : older));

        // A log-only member is a learner while it is healed, and must get no replicas then either.
        Member? healing = status.Membership.Healing;
        return
        [
            .. status.Membership.Members.Select(m => m.Id == healing?.Id ? healing : m)
                .Where(m => m.Kind != MemberKind.LogOnly).OrderBy(m => m.Id)
                .Select(m => new SurveyedNode(m.Id.Value, m.Address, IsAway(m.Id))),
        ];
    }
}
