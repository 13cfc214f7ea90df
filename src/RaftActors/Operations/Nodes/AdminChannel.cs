using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Network.Adapter;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>Takes an operator's requests to a node, or on to the leader, and brings the answers back. Thread-safe.</summary>
internal sealed class AdminChannel(ActorSystem system)
{
    private const int MaxHops = 3;

    // The node waits as long as it was told; its answer needs a moment more.
    private static readonly TimeSpan AnswerMargin = TimeSpan.FromSeconds(5);

    private readonly LearnedNames _names = new();

    public ActorSystem System => system;

    /// <summary><see cref="SendAsync"/> waits at least this long for a silent node. Set it before the first request.</summary>
    public TimeSpan MinWait { get; set; }

    /// <summary>The longer of a built-in wait and <see cref="MinWait"/>.</summary>
    public TimeSpan Extend(TimeSpan wait) => wait > MinWait ? wait : MinWait;

    /// <inheritdoc cref="RaftAdmin.GetStatusAsync"/>
    public async Task<IReadOnlyList<string>> GetStatusAsync(
        string nodeAddress, string systemName, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await ReachAsync(nodeAddress, systemName, timeout, "", cancellationToken).ConfigureAwait(false);
        return await ReadPagesAsync(nodeAddress, systemName, AdminRequest.Status, timeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The status of one member; null if it does not answer at this address.</summary>
    public async Task<MemberReport?> FindMemberAsync(
        string nodeAddress, string systemName, StreamId stream, NodeId member, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> lines = await GetStatusAsync(nodeAddress, systemName, timeout, cancellationToken).ConfigureAwait(false);
            return lines.Select(OperatorJson.Read<MemberReport>)
                .FirstOrDefault(r => (r.StreamId, r.NodeId) == (stream.Value, member.Value));
        }
        catch (NodeUnreachableException)
        {
            return null;
        }
    }

    /// <summary>The status for whatever polls: the node computes no state hash.</summary>
    public async Task<IReadOnlyList<string>> ProbeAsync(
        string nodeAddress, string systemName, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await ReachAsync(nodeAddress, systemName, timeout, "", cancellationToken).ConfigureAwait(false);
        return await ReadPagesAsync(nodeAddress, systemName, AdminRequest.Probe, timeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Asks one node. If it names a leader, it is asked to relay: the leader's address may mean nothing on this network.</summary>
    public async Task<OperatorAnswer> AskAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        string answer = await AskOnceAsync(nodeAddress, systemName, verb, timeout + AnswerMargin, cancellationToken).ConfigureAwait(false);
        if (OperatorAnswer.Read(answer).Redirect is { } leader && leader != nodeAddress)
        {
            string relay = LeaderRelay.Request(verb, timeout);
            AdminReply reply =
                await SendAsync(nodeAddress, systemName, relay, timeout + (2 * AnswerMargin), cancellationToken).ConfigureAwait(false);
            answer = LeaderRelay.AnswerOf(LinesOf(AddressOf(nodeAddress, systemName), reply));
        }

        return OperatorAnswer.Read(answer);
    }

    /// <summary>Asks one node, and the leader directly when that node names it.</summary>
    public async Task<string> FollowLeaderAsync(
        string address, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        for (int hop = 0; ; hop++)
        {
            string answer = await AskOnceAsync(address, systemName, verb, timeout + AnswerMargin, cancellationToken).ConfigureAwait(false);
            if (OperatorAnswer.Read(answer).Redirect is not { } leader || leader == address || hop == MaxHops)
            {
                return answer;
            }

            // Every request that is redirected has its stream as the second word.
            string stream = verb.Split(' ')[1];
            string[] own = await AskIdentitiesAsync(address, systemName, stream, cancellationToken).ConfigureAwait(false);
            await CheckLeaderAsync(leader, systemName, stream, own, cancellationToken).ConfigureAwait(false);
            address = leader;
        }
    }

    /// <summary>A member may still name a leader that has stopped, and whose address has passed to another cluster.</summary>
    /// <exception cref="NodeUnreachableException">The node does not answer, or the stream has another identity there.</exception>
    public async Task CheckLeaderAsync(string leader, string systemName, string stream, string[] own, CancellationToken token)
    {
        string[] theirs = await AskIdentitiesAsync(leader, systemName, stream, token).ConfigureAwait(false);
        if (ClusterIdentities.IsForeign(own, theirs, id => id == stream) is true)
        {
            throw new NodeUnreachableException(
                $"{leader}, where the leader was, belongs to another cluster. The command was not sent. Repeat it when there is a leader.")
            {
                HasAnswered = true,
            };
        }
    }

    public async Task<string> AskOnceAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        AdminReply reply = await SendAsync(nodeAddress, systemName, verb, timeout, cancellationToken).ConfigureAwait(false);
        return LinesOf(AddressOf(nodeAddress, systemName), reply)[0];
    }

    /// <summary>Sends a request that may take long. Gives up as soon as the connection or the node is gone.</summary>
    public async Task<AdminReply> SendAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        TimeSpan toConnect = Extend(timeout < 2 * AnswerMargin ? timeout : 2 * AnswerMargin);
        Address peer =
            await ReachAsync(nodeAddress, systemName, toConnect, " The command was not sent.", cancellationToken).ConfigureAwait(false);
        TaskCompletionSource<AdminReply> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new AdminQuestion(SupervisorAt(peer.ToString()), peer, verb, Extend(timeout), answer, MinWait)));
        return await answer.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sends a request that is answered promptly, to a node that has been reached already.</summary>
    /// <exception cref="NodeUnreachableException">There was no reply in time. Its message is <paramref name="silence"/>.</exception>
    public static async Task<AdminReply> FetchAsync(
        ActorSelection supervisor, string verb, TimeSpan timeout, string silence, CancellationToken cancellationToken)
    {
        try
        {
            return await supervisor.Ask<AdminReply>(new AdminRequest(verb), timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (AskTimeoutException e)
        {
            throw new NodeUnreachableException(silence, e) { Silence = Silence.Unresponsive };
        }
    }

    /// <summary>Waits until the node answers, or throws with the cause followed by <paramref name="consequence"/>.</summary>
    public async Task<Address> ReachAsync(
        string nodeAddress, string systemName, TimeSpan timeout, string consequence, CancellationToken cancellationToken)
    {
        string address = AddressOf(nodeAddress, systemName);
        if (!PeerAddress.IsValid(address))
        {
            throw new NodeUnreachableException(
                $"'{nodeAddress}' is not the address of a node: it is host:port, or akka.tcp://system@host:port.");
        }

        Address own = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        Address peer = PeerAddress.Resolve(address, own);
        DialFailure? problem = (own.Protocol, peer.Protocol) switch
        {
            ("akka.tcp", "akka.ssl.tcp") => new(Silence.Credentials, $"{peer} requires TLS, which this side is not configured for."),
            ("akka.ssl.tcp", "akka.tcp") => new(Silence.Credentials, $"{peer} is an address without TLS, and this side uses TLS."),
            _ => await NodeProbe.RunAsync(system, peer, timeout, _names).WaitAsync(cancellationToken).ConfigureAwait(false),
        };
        return problem is null ? peer : throw new NodeUnreachableException(problem.Reason + consequence) { Silence = problem.Cause };
    }

    private async Task<string[]> AskIdentitiesAsync(string address, string systemName, string stream, CancellationToken token) =>
        StreamPlace.Read(await SendAsync(address, systemName, StreamPlace.Request(stream), AnswerMargin, token).ConfigureAwait(false))
            ?.Identities ?? [];

    private async Task<IReadOnlyList<string>> ReadPagesAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        string address = AddressOf(nodeAddress, systemName);
        string silence = $"{address} did not answer within {timeout.TotalSeconds:0.#} s.";
        List<string> all = [];
        StreamId? next = null;
        do
        {
            string request = next is { } stream ? $"{verb} {stream}" : verb;
            AdminReply page = await FetchAsync(SupervisorAt(address), request, timeout, silence, cancellationToken).ConfigureAwait(false);
            all.AddRange(LinesOf(address, page));
            next = StatusPages.TakeNext(all);
        }
        while (next is not null);
        return all;
    }

    /// <summary>Nodes speak the protocol that this one speaks: with TLS, addresses begin with akka.ssl.tcp.</summary>
    private string AddressOf(string nodeAddress, string systemName)
    {
        string own = ((ExtendedActorSystem)system).Provider.DefaultAddress.Protocol;
        string address = nodeAddress.Contains("://", StringComparison.Ordinal)
            ? nodeAddress
            : $"{(own == "akka" ? "akka.tcp" : own)}://{systemName}@{nodeAddress}";
        return systemName == Endpoint.AnySystem ? _names.SpellingOf(address) : address;
    }

    public static IReadOnlyList<string> LinesOf(string address, AdminReply reply) =>
        reply.Accepted ? reply.Lines
        : throw new NodeUnreachableException($"{address} refused: {string.Join(" ", reply.Lines)}") { HasAnswered = true };

    private ActorSelection SupervisorAt(string address) => system.ActorSelection($"{address}/user/raft");
}
