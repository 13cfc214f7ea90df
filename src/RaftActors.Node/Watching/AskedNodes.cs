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

    /// <summary>The lines that end a status: the diagnosis, if anything is wrong.</summary>
    public string[] Diagnose(IReadOnlyList<NodeAnswer> answers)
    {
        // One stream does not show enough, and neither does a node that has not answered yet, or whose answer cannot be read.
        if (Stream is not null || answers.Any(answer => answer is { Trouble: not null, IsSilent: false }))
        {
            return [];
        }

        Diagnosis? found = ClusterDiagnosis.Of(
            [.. answers.Select(answer => (answer.Address, answer.IsSilent ? null : answer.Reports))], Options, DateTimeOffset.UtcNow);
        return [.. found?.Lines() ?? []];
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
            MemberReport[] reports = MemberReport.ReadAll(lines);
            return new NodeAnswer(address, reports, reports.Length == lines.Count ? null : "sent a status that this version cannot read");
        }
        catch (NodeUnreachableException e)
        {
            return new NodeAnswer(address, [], e.Message) { IsSilent = true };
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
