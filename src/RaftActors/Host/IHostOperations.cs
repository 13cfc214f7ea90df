using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Host;

/// <summary>What the supervisors need of the folder Operations, which they must not depend on.</summary>
internal interface IHostOperations
{
    /// <summary>Carries out an operator's request that has arrived at this node.</summary>
    Task<AdminReply> ServeAsync(string request, Address sender);

    /// <summary>The status lines of another node, without state hashes.</summary>
    Task<IReadOnlyList<string>> ProbeAsync(string address, TimeSpan timeout);

    /// <summary>Imports the file that a declared stream is founded with.</summary>
    Task ImportAsync(StreamLink member, ILoggingAdapter log);
}
