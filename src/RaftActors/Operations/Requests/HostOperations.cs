using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Host;
using RaftActors.Internal.Operations.Bootstrap;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Requests;

/// <inheritdoc cref="IHostOperations"/>
internal sealed class HostOperations(RaftStreams node) : IHostOperations
{
    public Task<AdminReply> ServeAsync(string request, Address sender) => AdminVerbs.RunAsync(node, request, sender);

    public Task<IReadOnlyList<string>> ProbeAsync(string address, TimeSpan timeout) =>
        new AdminChannel(node.ActorSystem).ProbeAsync(address, node.ActorSystem.Name, timeout, CancellationToken.None);

    public Task ImportAsync(StreamLink member, ILoggingAdapter log) =>
        new MemberImport(node.ActorSystem, member, node.Environment, log).RunAsync(member.Gate.Finished);
}
