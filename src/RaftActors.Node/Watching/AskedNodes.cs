using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Node.Commands;
using RaftActors.Protocol;

namespace RaftActors.Node.Watching;

/// <summary>The nodes that a command asks for their status.</summary>
/// <param name="Admin">Asks them.</param>
/// <param name="Addresses">Where they listen, as the user wrote it.</param>
/// <param name="SystemName">The name of their ActorSystem, where an address does not say it.</param>
/// <param name="Timeout">How long to wait for each.</param>
internal sealed record AskedNodes(RaftAdmin Admin, IReadOnlyList<string> Addresses, string SystemName, TimeSpan Timeout)
{
    private static readonly TimeSpan ComparisonTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The name or id of the only stream to report; null for all.</summary>
    public string? Stream { get; init; }

    /// <summary>What the commands that it recommends need to reach these nodes.</summary>
    public string Options { get; init; } = "";

    /// <summary>The end of a status: the lines of the diagnosis, if anything is wrong, and the exit code.</summary>
    public (string[] Lines, int Code) Diagnose(IReadOnlyList<NodeAnswer> answers)
    {
        Diagnosis? found = ClusterDiagnosis.Of(answers, Options, DateTimeOffset.UtcNow, isOfOneStream: Stream is not null);
        int code = found switch
        {
            _ when answers.Any(answer => answer.Silence is not (null or Silence.Refusal)) => ExitCode.Unreachable,
            _ when answers.Any(answer => answer.Trouble is not null) => ExitCode.Failure,
            null => ExitCode.Ok,
            _ => ExitCode.Problem,
        };
        return ([.. found?.Lines() ?? []], code);
    }

    /// <summary>One node's status as it sends it, a line for each stream.</summary>
    /// <exception cref="NodeUnreachableException">It did not answer in time, or refused.</exception>
    public async Task<IReadOnlyList<string>> ReadAsync(string address, CancellationToken cancellationToken) =>
        Select(address, await Admin.GetStatusAsync(address, SystemName, Timeout, cancellationToken).ConfigureAwait(false));

    /// <summary>Asks a node once. One that does not answer is an answer too.</summary>
    public async Task<NodeAnswer> AskAsync(string address, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> lines = Select(
                address, await Admin.Channel.ProbeAsync(address, SystemName, Timeout, cancellationToken).ConfigureAwait(false));
            return NodeAnswer.Read(address, lines);
        }
        catch (NodeUnreachableException e)
        {
            return NodeAnswer.Of(address, e);
        }
    }

    /// <summary>For a command that works through any of the nodes. Those that are down delay it by a few seconds at most.</summary>
    /// <exception cref="NodeUnreachableException">The stream belongs to different clusters on the nodes that answer.</exception>
    public async Task EnsureOneClusterAsync(StreamId stream)
    {
        if (Addresses.Count > 1)
        {
            AskedNodes briefly = Timeout > ComparisonTimeout ? this with { Timeout = ComparisonTimeout } : this;
            NodeAnswer[] answers = await Task.WhenAll(Addresses.Select(node => briefly.AskAsync(node, default))).ConfigureAwait(false);
            ClusterIdentities.EnsureOneHistory(answers.Select(a => (a.Address, a.Reports.FirstOrDefault(r => r.StreamId == stream.Value))));
        }
    }

    private IReadOnlyList<string> Select(string address, IReadOnlyList<string> lines)
    {
        if (Stream is null)
        {
            return lines;
        }

        StreamId id = StreamOption.FindInStatus(Stream, address, lines);
        return [.. lines.Where(line => MemberReport.TryRead(line)?.StreamId == id.Value)];
    }
}
