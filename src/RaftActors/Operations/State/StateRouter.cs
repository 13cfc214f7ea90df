using System.Globalization;
using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.Requests;

namespace RaftActors.Internal.Operations.State;

/// <summary>
/// Takes one <see cref="StateRequest"/> to a member that can serve it, on whichever node. A change goes to the leader, which alone may put
/// it into the log. A preview holds up its member's commands, so it goes to a follower if there is one.
/// </summary>
[LogCategory("RaftActors.Administration")]
internal sealed class StateRouter(RaftStreams node, StateRequest request)
{
    private const string Leads = "leads";
    private const int MaxListed = 10;

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly TimeSpan _deadline =
        node.Environment.Clock.Now + TimeSpan.FromMilliseconds(Math.Clamp(request.Milliseconds, 1, int.MaxValue));

    private StateRequest _request = request;
    private string _label = request.Stream;

    private TimeSpan Left => _deadline - node.Environment.Clock.Now;

    private bool IsChange => _request.Action == StateAction.Change;

    /// <summary>No line if the stream does not run here; otherwise its id, its label, whether this member leads, and identities.</summary>
    public static AdminReply Describe(RaftStreams node, string stream) => new(true, Find(node, stream) is { } found
        ? [$"{found.Id}", found.Definition.Label, found.LeadingTerm == Term.Zero ? "" : Leads,
            string.Join(' ', ClusterIdentities.Of(node, found))]
        : []);

    public async Task<StateOutcome> RunAsync(ReadOnlyMemory<byte> bytes, CancellationToken ending)
    {
        if (!IsChange)
        {
            return await RouteAsync(bytes, ending).ConfigureAwait(false);
        }

        ILoggingAdapter log = Logging.GetLogger(node.ActorSystem, typeof(StateRouter));
        OperatorLogLines.Requested(log, _request.Who, Find(node, _label)?.Definition.Label ?? _label.ReplaceLineEndings(" "), _request.Key);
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

    private static RaftStream? Find(RaftStreams node, string stream) =>
        uint.TryParse(stream, NumberStyles.None, CultureInfo.InvariantCulture, out uint id)
        && node.TryGetStream(new StreamId(id), out RaftStream? found) ? found : node.All.FirstOrDefault(s => s.Definition.Name == stream);

    private bool IsForeign(Place place)
    {
        string[] own = ClusterIdentities.Of(node, Find(node, _request.Stream));
        string[] theirs = place.Lines[3].Split(' ');
        return ClusterIdentities.Differ(own, theirs, place.Lines[0]) || (node.Settings.Nodes.Values.Contains(place.Address)
            ? ClusterIdentities.Conflict(own, theirs)
            : !own.Intersect(theirs).Any());
    }

    private async Task<StateOutcome> RouteAsync(ReadOnlyMemory<byte> bytes, CancellationToken ending)
    {
        HashSet<string?> tried = [];
        StateOutcome outcome = new(StateOutcomeKind.Unavailable, $"Stream {_label} has no leader.");
        bool isInDoubt = false;
        while (Left > TimeSpan.Zero && !ending.IsCancellationRequested)
        {
            (Place? place, StateOutcome? refusal) = await ChooseAsync(tried).ConfigureAwait(false);
            if (place is not null)
            {
                // By id from now on: a tenant of the same name that is created meanwhile would not know the key.
                (_request, _label) = (_request with { Stream = place.Lines[0] }, place.Lines[1]);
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
                : Find(node, _request.Stream) is not { } member ? new(StateOutcomeKind.Unavailable, $"Stream {_label} has stopped.")
                : IsChange ? await LocalState.ChangeAsync(member, _request, bytes, left).ConfigureAwait(false)
                : await LocalState.ReadAsync(member, _request, bytes, left, ending).ConfigureAwait(false);
        }
        catch (Exception e) when (e is NodeUnreachableException or OperationCanceledException)
        {
            return new(StateOutcomeKind.Unavailable, e.FullMessage());
        }
    }

    /// <summary>The best member that has not been tried; or why there will be none; or neither, if waiting may help.</summary>
    private async Task<(Place?, StateOutcome?)> ChooseAsync(HashSet<string?> tried)
    {
        List<Place> places = [new(null, Describe(node, _request.Stream))];
        if (_request.IsRelayed || IsBest(places[0]))
        {
            return (places[0].HasStream ? places[0] : null, null);
        }

        Member[] members = await AdminVerbs.MembersAsync(node, Find(node, _request.Stream)).ConfigureAwait(false);
        IEnumerable<string> addresses = node.Settings.Nodes.Select(n => (Id: n.Key, Address: n.Value))
            .Concat(members.Concat(node.All.Where(s => s.Definition.IsDeclared).SelectMany(s => s.Definition.Members))
                .Select(m => (m.Id, m.Address)))
            .Where(n => n.Id != node.Settings.NodeId && PeerAddress.IsValid(n.Address)).Select(n => n.Address).Distinct();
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

        bool IsBest(Place place) => IsUntried(place) && (_request.Action == StateAction.Read || (place.Lines[2] == Leads) == IsChange);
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
            AdminRequest question = new($"{StateCalls.Verb} where {_request.Stream}");
            ActorSelection other = system.ActorSelection($"{PeerAddress.Resolve(address, system.Provider.DefaultAddress)}/user/raft");
            Place place = new(address, await other.Ask<AdminReply>(question, AskTimeout).ConfigureAwait(false));
            return place.HasStream && IsForeign(place) ? new(address, null) : place;
        }
        catch (AskTimeoutException)
        {
            return new(address, null);
        }
    }

    /// <summary>What a node has said about the stream; the address of this one is null.</summary>
    private sealed record Place(string? Address, AdminReply? Reply)
    {
        public bool HasStream => Reply is { Accepted: true, Lines.Count: >= 4 };

        public IReadOnlyList<string> Lines => Reply!.Lines;
    }
}
