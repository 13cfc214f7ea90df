using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Configuration;
using RaftActors.Internal.Host.Catalogs;
using static RaftActors.Internal.Host.Catalogs.CatalogCommand;

namespace RaftActors.Hosting.Catalog;

/// <summary>The replicas of a catalog's streams on this node, and the steps of their lives. Every step may be repeated.</summary>
internal sealed class LocalReplicas(CatalogLink catalog, Func<IStateMachine> stateMachine, Config settings)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(2);

    // Null for a replica that could not be started.
    private readonly ConcurrentDictionary<uint, RaftStream?> _started = new();

    // Replicas that have not been ready since they started, with the time of their next check.
    private readonly ConcurrentDictionary<uint, (TimeSpan Since, TimeSpan Due)> _unconfirmed = new();

    // The moved nodes whose addresses a replica's membership was last seen to have.
    private readonly ConcurrentDictionary<uint, Member[]> _readdressed = new();

    public RaftStream? Find(uint id) => _started.GetValueOrDefault(id);

    public bool HasTriedToStart(uint id) => _started.ContainsKey(id);

    /// <summary>True while a replica needs checks that no change of the catalog would trigger.</summary>
    public bool HasUnconfirmed => !_unconfirmed.IsEmpty;

    /// <summary>Null if the replica needs nothing now.</summary>
    public Func<Placement, CancellationToken, Task>? NextStep(Placement placement, bool hasAnyNodeMoved) =>
        !catalog.Streams.TryGetStream(new StreamId(placement.Id), out RaftStream? stream) ? StartAsync
        : !placement.IsSettled && CatalogLink.ElectedTermOf(stream) != Term.Zero ? SettleAsync
        : _unconfirmed.TryGetValue(placement.Id, out var check) && check.Due <= catalog.Now ? ConfirmAsync
        : hasAnyNodeMoved && stream.LeadingTerm != Term.Zero && HasNewAddresses(placement) ? ReaddressAsync
        : null;

    public async Task StartAsync(Placement placement, CancellationToken stopping)
    {
        // Founding needs a quorum of empty founders. A founder that has ever had data either still has it, or has a new incarnation, or
        // has seen a later version of the placement. So a stream is never founded twice.
        CatalogState state = catalog.View.State;
        bool mayFound = placement.Version == 0 && placement.Id >= state.Nodes[catalog.Self].FoundsFrom;

        // An old copy of a disk has none of these signs. But if the only replica has once had a leader, that was this node.
        mayFound &= !(placement.IsSettled && placement.Nodes.Length == 1);
        StreamDefinition definition = new()
        {
            Id = new StreamId(placement.Id),
            Name = $"{catalog.Name}/{placement.Name}",
            NodeId = new NodeId(catalog.Self),
            Members = [.. placement.Holders.Order().Select(id => catalog.MemberOf(state.Nodes[id]))],
            Join = !mayFound,
            Settings = settings,
            StateMachine = stateMachine,
        };
        RaftStream? stream = null;
        try
        {
            stream = await catalog.StartReplicaAsync(catalog.AsPlaced(definition, state), stopping).ConfigureAwait(false);
        }
        finally
        {
            _unconfirmed[placement.Id] = (catalog.Now, catalog.Now);
            _started[placement.Id] = stream;
            catalog.View.Pulse();
        }
    }

    public async Task DeleteAsync(uint id, CancellationToken stopping)
    {
        StreamId stream = new(id);
        _started.TryRemove(id, out _);
        _unconfirmed.TryRemove(id, out _);
        _readdressed.TryRemove(id, out _);
        if (catalog.Streams.TryGetStream(stream, out _))
        {
            await catalog.Streams.StopStreamAsync(stream, stopping).ConfigureAwait(false);
        }

        await catalog.Streams.DeleteDataAsync(stream, new NodeId(catalog.Self), stopping).ConfigureAwait(false);
        await catalog.WriteAsync(new Release(id, catalog.Self), stopping).ConfigureAwait(false);
        CatalogLogLines.Deleted(catalog.Log, catalog.Name, stream);
    }

    private Member[] MovedNodes(Placement placement) =>
        [.. placement.Nodes.Select(id => catalog.View.State.Nodes[id]).Where(catalog.HasMoved).Select(catalog.MemberOf)];

    private bool HasNewAddresses(Placement placement) =>
        MovedNodes(placement) is [_, ..] moved && !moved.SequenceEqual(_readdressed.GetValueOrDefault(placement.Id, []));

    /// <summary>
    /// On a stream's leader: stores the new address of a node in the membership. Members follow a peer that they know by themselves, but
    /// not one that moved before they met it.
    /// </summary>
    private async Task ReaddressAsync(Placement placement, CancellationToken stopping)
    {
        RaftStream stream = catalog.Streams.GetStream(new StreamId(placement.Id));
        StreamMembership current = (await stream.ProbeAsync(stopping).ConfigureAwait(false)).Membership;
        Member[] moved = MovedNodes(placement);
        foreach (Member node in moved)
        {
            if (current.Find(node.Id) is { } member && member.Address != node.Address
                && await UnlessMovedAsync(new MembershipChange.Add(member with { Address = node.Address })).ConfigureAwait(false)
                    is not MembershipCommitted)
            {
                await Task.Delay(RetryAfter, stopping).ConfigureAwait(false);
                return;
            }
        }

        _readdressed[placement.Id] = moved;

        // Adding a member that a move has removed meanwhile would undo that move.
        async Task<MembershipAnswer?> UnlessMovedAsync(MembershipChange change)
        {
            Term term = stream.LeadingTerm;
            CatalogState state = await catalog.ReadAsync(stopping).ConfigureAwait(false);
            return state.Find(placement.Id)?.Version == placement.Version && stream.LeadingTerm == term
                ? await stream.ChangeMembershipAsync(change, cancellationToken: stopping).ConfigureAwait(false)
                : null;
        }
    }

    /// <summary>Watches a replica until it serves.</summary>
    private async Task ConfirmAsync(Placement placement, CancellationToken stopping)
    {
        RaftStream stream = catalog.Streams.GetStream(new StreamId(placement.Id));
        StreamStatus status = await stream.ProbeAsync(stopping).ConfigureAwait(false);
        TimeSpan since = _unconfirmed[placement.Id].Since;
        TimeSpan backoff = TimeSpan.FromSeconds(Math.Clamp((catalog.Now - since).TotalSeconds / 4, 0.05, 2));
        _unconfirmed[placement.Id] = (since, catalog.Now + backoff);
        if (status.IsReady)
        {
            // Its start may have failed at first, for instance on a full disk.
            _started[placement.Id] = stream;
            _unconfirmed.TryRemove(placement.Id, out _);
        }
        else if (IsLost(placement, status) && placement.Nodes.Length > 1 && placement.Nodes.Contains(catalog.Self))
        {
            await catalog.WriteAsync(new Evict(placement.Id, placement.Version, catalog.Self), stopping).ConfigureAwait(false);
        }
        else if (status is { Health: StreamHealth.NoLeader, Term.Value: 0 } && !stream.Definition.Join)
        {
            if (placement.Version > 0)
            {
                // A founder listens only to the other founders, and they may all have left. It is started again as a joiner.
                await catalog.Streams.StopStreamAsync(stream.Id, stopping).ConfigureAwait(false);
            }
            else if (!placement.IsFounded && placement.Nodes[0] == catalog.Self)
            {
                await stream.TriggerElectionAsync(stopping).ConfigureAwait(false);
            }
        }
    }

    // The leader ignores a member that lost its disk. One that was started as a joiner is not told so, and would wait for ever.
    private bool IsLost(Placement placement, StreamStatus status) => status.HasLostJournal
        || (status is { Health: StreamHealth.NoLeader or StreamHealth.CatchingUp, LastEntry.Index.Value: 0 }
            && placement.IsSettled && placement.Id < catalog.View.State.Nodes[catalog.Self].FoundsFrom);

    /// <summary>On a stream's leader: makes the membership equal to the placement, and reports that.</summary>
    /// <remarks>It also runs while the state machine has stopped or hangs, because a skip needs an answer from every member.</remarks>
    private async Task SettleAsync(Placement seen, CancellationToken stopping)
    {
        // This node's view may be older than that of the previous leader, whose change it must not undo.
        RaftStream stream = catalog.Streams.GetStream(new StreamId(seen.Id));
        if (!CatalogLink.TryVacate(stream, seen.Holders.Except(seen.Nodes)))
        {
            // The services and readers of a replica that leaves have to finish while they can still write. A leader that
            // leaves hands over first, so that they continue on its successor while the new replica is filled.
            NodeId successor = (await stream.ProbeAsync(stopping).ConfigureAwait(false)).Membership.Voters
                .FirstOrDefault(id => seen.Nodes.Contains(id.Value));
            if (!seen.Nodes.Contains(catalog.Self) && !successor.IsNone)
            {
                await stream.TransferLeadershipAsync(successor, null, stopping).ConfigureAwait(false);
            }

            await Task.Delay(RetryAfter, stopping).ConfigureAwait(false);
            return;
        }

        Term term = CatalogLink.ElectedTermOf(stream);
        CatalogState state = await catalog.ReadAsync(stopping).ConfigureAwait(false);
        StreamStatus status = await stream.ProbeAsync(stopping).ConfigureAwait(false);
        if (state.Find(seen.Id) is not { IsSettled: false } placement || CatalogLink.ElectedTermOf(stream) != term)
        {
            return;
        }

        // An earlier change may still wait for a new member that has died, or that cannot catch up before a skip. Removing that member
        // withdraws the change.
        StreamMembership current = status.Membership;
        NodeId[] obstacles = VotersThatPreventSkip(placement, status);
        foreach (NodeId gone in current.Learners.Where(id => obstacles.Length > 0 || !placement.Nodes.Contains(id.Value)).Concat(obstacles))
        {
            await stream.ChangeMembershipAsync(new MembershipChange.Remove(gone), cancellationToken: stopping).ConfigureAwait(false);
        }

        ImmutableArray<Member> members =
        [
            .. placement.Nodes.Select(id =>
                current.Find(new NodeId(id)) is { Kind: MemberKind.Voter } kept ? kept : catalog.MemberOf(state.Nodes[id])),
        ];
        Task<MembershipAnswer> change = stream.ChangeMembersAsync(members, cancellationToken: stopping);
        MembershipAnswer? answer = await UnlessOvertakenAsync(change, stream, placement, stopping).ConfigureAwait(false);
        if (answer is MembershipNotChanged { Refusal: ChangeRefusal.Invalid or ChangeRefusal.DidNotCatchUp } refused)
        {
            throw new RaftActorsException($"it could not move to nodes {string.Join(", ", placement.Nodes)}: {refused.Reason}");
        }

        // A leader that was deposed without knowing it accepts a change that changes nothing. A leader that has removed itself cannot read.
        bool isDone = answer is MembershipCommitted;
        if (isDone && placement.Nodes.Contains(catalog.Self))
        {
            Task<ReadAnswer> barrier = stream.ReadBarrierAsync(cancellationToken: stopping);
            isDone = await UnlessOvertakenAsync(barrier, stream, placement, stopping).ConfigureAwait(false) is ReadCompleted;
        }

        if (isDone)
        {
            await catalog.WriteAsync(new Settle(placement.Id, placement.Version), stopping).ConfigureAwait(false);
        }
        else
        {
            await Task.Delay(RetryAfter, stopping).ConfigureAwait(false);
        }
    }

    /// <summary>In a stream that has stopped or hangs: the voters that are leaving, and are dead or have lost their data.</summary>
    private NodeId[] VotersThatPreventSkip(Placement placement, StreamStatus status) =>
    [
        .. status.Membership.Voters
            .Where(id => status.Health is StreamHealth.Failed or StreamHealth.Stalled && !placement.Nodes.Contains(id.Value))
            .Where(id => catalog.View.State.Nodes.GetValueOrDefault(id.Value) is not { IsUp: true }
                || status.Peers.Any(peer => peer.Node == id && peer.State == nameof(PeerState.AnotherIncarnation))),
    ];

    /// <summary>
    /// Returns the answer to a call, or null as soon as waiting would delay the next placement, the deletion of the stream or a skip. A
    /// change of members can wait long for a node, and a read for a state machine that hangs.
    /// </summary>
    private async Task<TAnswer?> UnlessOvertakenAsync<TAnswer>(
        Task<TAnswer> call, RaftStream stream, Placement placement, CancellationToken stopping)
        where TAnswer : class
    {
        using CancellationTokenSource done = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        bool IsOvertaken(CatalogState state) => state.Find(placement.Id) is not { IsSettled: false } now || now.Version > placement.Version;
        await Task.WhenAny(call, catalog.View.UntilAsync(IsOvertaken, done.Token), UntilSkipIsPreventedAsync()).ConfigureAwait(false);
        await done.CancelAsync().ConfigureAwait(false);
        return call.IsCompleted ? await call.ConfigureAwait(false) : null;

        async Task UntilSkipIsPreventedAsync()
        {
            do
            {
                await Task.Delay(CheckEvery, done.Token).ConfigureAwait(false);
            }
            while (VotersThatPreventSkip(placement, await stream.ProbeAsync(done.Token).ConfigureAwait(false)) is []);
        }
    }
}
