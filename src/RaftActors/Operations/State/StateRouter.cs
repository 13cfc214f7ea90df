using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.State;

/// <summary>
/// Takes one <see cref="StateRequest"/> to a member that can serve it, on whichever node. A change goes to the leader, which alone may put
/// it into the log. A preview holds up its member's commands, so it goes to a follower if there is one.
/// </summary>
[LogCategory("RaftActors.Administration")]
internal sealed class StateRouter(RaftStreams node, StateRequest request)
{
    private const int MaxListed = 10;

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly TimeSpan _deadline =
        node.Environment.Clock.Now + TimeSpan.FromMilliseconds(Math.Clamp(request.Milliseconds, 1, int.MaxValue));

    private StateRequest _request = request;
    private string _label = request.Stream;

    private TimeSpan Left => _deadline - node.Environment.Clock.Now;

    private RaftStream? Local => AdminWords.FindStream(node, _request.Stream);

    private bool IsChange => _request.Action == StateAction.Change;

    public async Task<StateOutcome> RunAsync(ReadOnlyMemory<byte> bytes, CancellationToken ending)
    {
        if (!IsChange)
        {
            return await RouteAsync(bytes, ending).ConfigureAwait(false);
        }

        ILoggingAdapter log = Logging.GetLogger(node.ActorSystem, typeof(StateRouter));
        OperatorLogLines.Requested(log, _request.Who, Local?.Definition.Label ?? _label.ReplaceLineEndings(" "), _request.Key);
        StateOutcome outcome = await RouteAsync(bytes, ending).ConfigureAwait(false);
        if (outcome.Kind == StateOutcomeKind.Done)
        {
            OperatorLogLines.Applied(log, _request.Who, _label, outcome.Index, outcome.Text, _request.Key);
        }
        else
        {
            string words = _request.IsRepeated && outcome.Kind != StateOutcomeKind.Rejected ? "may have been applied" : "was not applied";
            OperatorLogLines.NotConfirmed(log, _request.Who, _label.ReplaceLineEndings(" "), words, _request.Key);
        }

        return outcome;
    }

    private async Task<StateOutcome> RouteAsync(ReadOnlyMemory<byte> bytes, CancellationToken ending)
    {
        HashSet<string?> tried = [];
        StateOutcome outcome = new(StateOutcomeKind.Unavailable, $"Stream {_label} has no leader.");
        bool isInDoubt = false;
        while (Left > TimeSpan.Zero && !ending.IsCancellationRequested)
        {
            (Place? place, StateOutcome? refusal) = await ChooseAsync(tried).ConfigureAwait(false);
            if (place is { Stream: { } found })
            {
                // Later attempts go by the id, because a tenant that is created meanwhile under the same name would not know the key.
                (_request, _label) = (_request with { Stream = found.Id }, found.Label);
                tried.Add(place.Address);
                outcome = await AttemptAsync(place.Address, bytes, ending).ConfigureAwait(false);
                isInDoubt |= IsChange && outcome.Kind == StateOutcomeKind.Unknown;
                _request = _request with { IsRepeated = _request.IsRepeated || isInDoubt };
            }

            outcome = refusal ?? outcome;
            if (_request.IsRelayed || outcome.Kind is StateOutcomeKind.Done or StateOutcomeKind.Rejected or StateOutcomeKind.Refused)
            {
                break;
            }

            if (place is null)
            {
                tried.Clear();
                await Task.Delay(Pause, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        return isInDoubt && outcome.Kind is not (StateOutcomeKind.Done or StateOutcomeKind.Rejected)
            ? outcome with { Kind = StateOutcomeKind.Unknown }
            : outcome;
    }

    private async Task<StateOutcome> AttemptAsync(string? address, ReadOnlyMemory<byte> bytes, CancellationToken ending)
    {
        TimeSpan left = Left > Pause ? Left : Pause;
        try
        {
            StateRequest relayed = _request with { IsRelayed = true, Milliseconds = (long)left.TotalMilliseconds };
            return address is not null
                ? await new RemoteState(new AdminChannel(node.ActorSystem), address, node.ActorSystem.Name, _request.Stream, left)
                    .SendAsync(relayed, bytes, ending).ConfigureAwait(false)
                : Local is not { } member ? new(StateOutcomeKind.Unavailable, $"Stream {_label} has stopped.")
                : IsChange ? await LocalState.ChangeAsync(member, _request, bytes, left).ConfigureAwait(false)
                : await LocalState.ReadAsync(member, _request, bytes, left, ending).ConfigureAwait(false);
        }
        catch (Exception e) when (e is NodeUnreachableException or OperationCanceledException)
        {
            return new(StateOutcomeKind.Unavailable, e.FullMessage());
        }
    }

    /// <summary>Returns the best untried member, or else a refusal if there will be none. Both are null if waiting may help.</summary>
    private async Task<(Place?, StateOutcome?)> ChooseAsync(HashSet<string?> tried)
    {
        List<Place> places = [new(null, StreamPlace.Describe(node, _request.Stream))];
        if (_request.IsRelayed || IsBest(places[0]))
        {
            return (places[0].HasStream ? places[0] : null, null);
        }

        NodeDirectory directory = NodeDirectory.Of(node, await NodeDirectory.ReadMembersAsync(node, Local).ConfigureAwait(false));
        IEnumerable<string> addresses = directory.PeersOf(node.Settings.NodeId).Select(m => m.Address).Distinct();
        await foreach (Task<Place> answer in Task.WhenEach(addresses.Select(AskAsync)).ConfigureAwait(false))
        {
            places.Add(await answer.ConfigureAwait(false));
            if (IsBest(places[^1]))
            {
                return (places[^1], null);
            }
        }

        return !IsChange && places.Find(IsUntried) is { } leader ? (leader, null)
            : places.Find(p => p.Reply is { Accepted: false }) is { } refusing && (IsChange || !places.Exists(p => p.HasStream))
                ? (null, new(StateOutcomeKind.Refused, StateCalls.Explain(refusing.Address!, refusing.Reply!)))
            : (null, tried.Count > 0 || places.Exists(p => p.HasStream) ? null : NotFound(places));

        bool IsUntried(Place place) => place.HasStream && !tried.Contains(place.Address);

        bool IsBest(Place place) => IsUntried(place) && (_request.Action == StateAction.Read || place.Stream!.IsLeader == IsChange);
    }

    private StateOutcome NotFound(List<Place> places)
    {
        string[] silent = [.. places.Where(p => p.Reply is null).Select(p => p.Address!)];
        string[] here = [.. node.Ordered.Take(MaxListed + 1).Select((s, i) => i < MaxListed ? s.Definition.Name ?? $"{s.Id}" : "...")];
        return new(
            StateOutcomeKind.Refused,
            $"No node runs a stream '{_request.Stream}'{(silent.Length > 0 ? $", but {string.Join(", ", silent)} did not answer" : "")}. "
            + $"This one runs: {(here.Length > 0 ? string.Join(", ", here) : "none")}. A tenant is named CATALOG/NAME.");
    }

    private async Task<Place> AskAsync(string address)
    {
        ExtendedActorSystem system = node.ActorSystem;
        try
        {
            AdminRequest question = new(StreamPlace.Request(_request.Stream));
            ActorSelection other = system.ActorSelection($"{PeerAddress.Resolve(address, system.Provider.DefaultAddress)}/user/raft");
            Place place = new(address, await other.Ask<AdminReply>(question, AskTimeout).ConfigureAwait(false));
            bool isForeign = place.Stream is { } found
                && (ClusterIdentities.IsForeign(ClusterIdentities.Of(node, Local), found.Identities, id => id == found.Id)
                    ?? !node.Settings.Nodes.ContainsValue(address));
            return isForeign ? new(address, null) : place;
        }
        catch (AskTimeoutException)
        {
            return new(address, null);
        }
    }

    /// <summary>A node's reply about the stream. The address is null for this node, and the reply for a silent or foreign one.</summary>
    private sealed record Place(string? Address, AdminReply? Reply)
    {
        public StreamPlace? Stream { get; } = StreamPlace.Read(Reply);

        public bool HasStream => Stream is not null;
    }
}
