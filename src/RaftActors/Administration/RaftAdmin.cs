using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Configuration;
using RaftActors.Internal.Network;
using RaftActors.Internal.Timing;

namespace RaftActors;

/// <summary>Sends administrative requests to the nodes of a cluster, over Akka.Remote. Thread-safe.</summary>
/// <remarks>
/// In an actor system with RaftActors' transport adapter, the system name <c>*</c> stands for that of the first node that answers.
/// </remarks>
public sealed partial class RaftAdmin
{
    private const int MaxHops = 3;

    // The node waits as long as it was told; its answer needs a moment more.
    private static readonly TimeSpan AnswerMargin = TimeSpan.FromSeconds(5);

    private readonly ActorSystem _system;
    private readonly LearnedNames _names = new();

    /// <summary>Creates an administration client.</summary>
    /// <param name="system">Any ActorSystem with Akka.Remote; it needs no streams.</param>
    public RaftAdmin(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        _system = system;
        SystemDefaults.AddTo(system);
    }

    internal string SystemName => _system.Name;

    /// <summary>
    /// Operates a stream through any of its nodes. Requests that only the leader can serve go to the leader, if that node knows it; the
    /// node serves all others itself.
    /// </summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the nodes' ActorSystem, when an address does not say.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="timeout">How long to wait for an answer in calls without a timeout of their own; null for the default.</param>
    /// <returns>
    /// Its calls throw <see cref="NodeUnreachableException"/> if the node does not answer in time or does not accept such requests, or if
    /// the node or the connection is lost before the answer arrives. Without an answer, the outcome is unknown.
    /// </returns>
    public IStreamOperator OperatorAt(string nodeAddress, string systemName, StreamId stream, TimeSpan? timeout = null) =>
        new RemoteStreamOperator(this, nodeAddress, systemName, stream, timeout);

    /// <summary>Operates a stream through its member on this node. Requests that only the leader can serve go to the leader.</summary>
    /// <param name="member">The member.</param>
    /// <returns>Its calls throw <see cref="NodeUnreachableException"/> when the leader does not answer.</returns>
    public IStreamOperator OperatorOf(RaftStream member)
    {
        ArgumentNullException.ThrowIfNull(member);
        return new LeaderOrMemberOperator(this, member);
    }

    /// <summary>One JSON object per stream of a node, see <see cref="StreamStatusJson"/>.</summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the node's ActorSystem, when the address does not say.</param>
    /// <param name="timeout">How long to wait for an answer. A node with many streams answers in several pages.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="NodeUnreachableException">The node did not answer in time, or refused.</exception>
    public async Task<IReadOnlyList<string>> GetStatusAsync(
        string nodeAddress,
        string systemName,
        TimeSpan timeout,
        CancellationToken cancellationToken = default)
    {
        await ReachAsync(nodeAddress, systemName, timeout, "", cancellationToken).ConfigureAwait(false);
        return await ReadPagesAsync(nodeAddress, systemName, AdminRequest.Status, timeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Makes any node of the cluster run <see cref="RaftStreams.FinalizeDeploymentAsync"/>.</summary>
    /// <param name="nodeAddress">Where the node listens: <c>host:port</c>, or a full address with protocol and system name.</param>
    /// <param name="systemName">The name of the node's ActorSystem, when the address does not say.</param>
    /// <param name="timeout">How long that node waits for others that are silent or catching up.</param>
    /// <param name="cancellationToken">Stops waiting, not the attempt.</param>
    /// <exception cref="NodeUnreachableException">The node did not answer in time, or refused.</exception>
    public async Task<RepairAnswer> FinalizeDeploymentAsync(
        string nodeAddress, string systemName, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        string verb = $"{AdminCommands.FinalizeDeployment} within {MembershipWords.Milliseconds(timeout)}";
        using OperatorAnswerReader answer = await AskAsync(nodeAddress, systemName, verb, timeout, cancellationToken).ConfigureAwait(false);
        return answer.Repair();
    }

    /// <summary>For the delays of a procedure that asks repeatedly.</summary>
    internal TimeProvider Time => ITimerSource.Of(_system.Scheduler);

    /// <summary>The status for whatever polls: the node computes no state hash, unless its release always does.</summary>
    internal async Task<IReadOnlyList<string>> ProbeAsync(
        string nodeAddress, string systemName, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await ReachAsync(nodeAddress, systemName, timeout, "", cancellationToken).ConfigureAwait(false);
        try
        {
            return await ReadPagesAsync(nodeAddress, systemName, AdminRequest.Probe, timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (NodeUnreachableException e) when (e.HasAnswered)
        {
            return await ReadPagesAsync(nodeAddress, systemName, AdminRequest.Status, timeout, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Asks one node. If it names a leader, it is asked to relay: the leader's address may mean nothing on this network.</summary>
    internal async Task<OperatorAnswerReader> AskAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        string answer = await AskOnceAsync(nodeAddress, systemName, verb, timeout + AnswerMargin, cancellationToken).ConfigureAwait(false);
        if (LeaderNamedIn(answer) is { } leader && leader != nodeAddress)
        {
            string relay = LeaderRelay.Request(verb, timeout);
            AdminReply reply =
                await SendAsync(nodeAddress, systemName, relay, timeout + (2 * AnswerMargin), cancellationToken).ConfigureAwait(false);
            answer = LeaderRelay.AnswerOf(reply)
                ?? await FollowLeaderAsync(leader, systemName, verb, timeout, cancellationToken).ConfigureAwait(false);
        }

        return new OperatorAnswerReader(answer);
    }

    /// <summary>Asks one node, and the leader directly when that node names it.</summary>
    internal async Task<string> FollowLeaderAsync(
        string address, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        for (int hop = 0; ; hop++)
        {
            string answer = await AskOnceAsync(address, systemName, verb, timeout + AnswerMargin, cancellationToken).ConfigureAwait(false);
            if (LeaderNamedIn(answer) is not { } leader || leader == address || hop == MaxHops)
            {
                return answer;
            }

            address = leader;
        }
    }

    private static string? LeaderNamedIn(string answer)
    {
        using OperatorAnswerReader reader = new(answer);
        return reader.WhoCan();
    }

    private async Task<string> AskOnceAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        AdminReply reply = await SendAsync(nodeAddress, systemName, verb, timeout, cancellationToken).ConfigureAwait(false);
        return LinesOf(AddressOf(nodeAddress, systemName), reply)[0];
    }

    /// <summary>Sends a request that may take long. Gives up as soon as the connection or the node is gone.</summary>
    internal async Task<AdminReply> SendAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        TimeSpan toConnect = timeout < 2 * AnswerMargin ? timeout : 2 * AnswerMargin;
        Address peer =
            await ReachAsync(nodeAddress, systemName, toConnect, " The command was not sent.", cancellationToken).ConfigureAwait(false);
        TaskCompletionSource<AdminReply> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _system.ActorOf(AdminQuestion.Props(SupervisorAt(peer.ToString()), peer, verb, timeout, answer));
        return await answer.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits until the node answers, or throws with the cause followed by <paramref name="consequence"/>.</summary>
    private async Task<Address> ReachAsync(
        string nodeAddress, string systemName, TimeSpan timeout, string consequence, CancellationToken cancellationToken)
    {
        string address = AddressOf(nodeAddress, systemName);
        if (!PeerAddress.IsValid(address))
        {
            throw new NodeUnreachableException($"'{nodeAddress}' is not the address of a node: it is host:port, or akka.tcp://system@host:port.");
        }

        Address own = ((ExtendedActorSystem)_system).Provider.DefaultAddress;
        Address peer = PeerAddress.Resolve(address, own);
        string? problem = (own.Protocol, peer.Protocol) switch
        {
            ("akka.tcp", "akka.ssl.tcp") => $"{peer} requires TLS, which this side is not configured for.",
            ("akka.ssl.tcp", "akka.tcp") => $"{peer} is an address without TLS, and this side uses TLS.",
            _ => await NodeProbe.RunAsync(_system, peer, timeout, _names).WaitAsync(cancellationToken).ConfigureAwait(false),
        };
        return problem is null ? peer : throw new NodeUnreachableException(problem + consequence);
    }

    private async Task<IReadOnlyList<string>> ReadPagesAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        List<string> all = [];
        StreamId? next = null;
        do
        {
            string request = next is { } stream ? $"{verb} {stream}" : verb;
            all.AddRange(await AskStatusAsync(nodeAddress, systemName, request, timeout, cancellationToken).ConfigureAwait(false));
            next = StatusPages.TakeNext(all);
        }
        while (next is not null);
        return all;
    }

    private async Task<IReadOnlyList<string>> AskStatusAsync(
        string nodeAddress, string systemName, string verb, TimeSpan timeout, CancellationToken cancellationToken)
    {
        string address = AddressOf(nodeAddress, systemName);
        try
        {
            AdminReply reply = await SupervisorAt(address)
                .AskWithin<AdminReply>(new AdminRequest(verb), timeout, _system, cancellationToken).ConfigureAwait(false);
            return LinesOf(address, reply);
        }
        catch (AskTimeoutException e)
        {
            throw new NodeUnreachableException($"{address} did not answer within {timeout.TotalSeconds:0.#} s.", e);
        }
    }

    /// <summary>Nodes speak the protocol that this one speaks: with TLS, addresses begin with akka.ssl.tcp.</summary>
    private string AddressOf(string nodeAddress, string systemName)
    {
        string own = ((ExtendedActorSystem)_system).Provider.DefaultAddress.Protocol;
        string address = nodeAddress.Contains("://", StringComparison.Ordinal)
            ? nodeAddress
            : $"{(own == "akka" ? "akka.tcp" : own)}://{systemName}@{nodeAddress}";
        return systemName == Endpoint.AnySystem ? _names.SpellingOf(address) : address;
    }

    private static IReadOnlyList<string> LinesOf(string address, AdminReply reply) =>
        reply.Accepted ? reply.Lines
        : throw new NodeUnreachableException($"{address} refused: {string.Join(" ", reply.Lines)}") { HasAnswered = true };

    private ActorSelection SupervisorAt(string address) => _system.ActorSelection($"{address}/user/raft");
}
