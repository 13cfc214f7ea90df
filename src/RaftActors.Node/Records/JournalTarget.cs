using System.CommandLine;
using RaftActors.Hosting;
using RaftActors.Internal.Diagnostics;
using RaftActors.Node.Commands;
using RaftActors.Node.Migration;
using RaftActors.Node.Watching;
using RaftActors.Persistence;
using RaftActors.Protocol;

namespace RaftActors.Node.Records;

/// <summary>The options that say which journal a command shows or repairs, and the way there.</summary>
internal static class JournalTarget
{
    /// <summary>Gives the command these options too, and an action that returns the exit code.</summary>
    public static Command On(Command command, Func<ParseResult, RemoteJournal, Task<int>> run)
    {
        Option<string> stream = StreamOption.Create(required: false, "The name or id of the journal's stream.");
        stream.DefaultValueFactory = _ => new RaftPersistenceOptions().Stream;
        command.Add(stream);
        AskedNodesOptions options = new(command, OptionRules.Timeout("Seconds that the stream may be unavailable.", 30));
        command.SetAction((parsed, token) => options.AskAsync(parsed, nodes => RunAsync(parsed, nodes), token));
        return command;

        async Task<int> RunAsync(ParseResult parsed, AskedNodes nodes)
        {
            try
            {
                return await run(parsed, await ConnectAsync(nodes, parsed.GetValue(stream)!).ConfigureAwait(false)).ConfigureAwait(false);
            }
            catch (MigrationException e)
            {
                return await ExitCode.FailAsync(TerminalText.Clean(e.Message), e.Code).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Through the first node that answers. The others may be down.</summary>
    private static async Task<RemoteJournal> ConnectAsync(AskedNodes nodes, string stream)
    {
        // Separate voters may have the ID that the name stands for, and not the name.
        StreamId meant = StreamOption.IdIn(stream) ?? RaftStreamOptions.IdOf(stream);
        await nodes.EnsureOneClusterAsync(meant).ConfigureAwait(false);
        List<NodeUnreachableException> troubles = [];
        await foreach (Task<RemoteJournal> attempt in Task.WhenEach(nodes.Addresses.Select(ThroughAsync)).ConfigureAwait(false))
        {
            try
            {
                return await attempt.ConfigureAwait(false);
            }
            catch (NodeUnreachableException e)
            {
                troubles.Add(e);
            }
        }

        throw new NodeUnreachableException(string.Join(' ', troubles.Select(static e => e.Message)))
        {
            HasAnswered = troubles.Exists(static e => e.HasAnswered),
        };

        async Task<RemoteJournal> ThroughAsync(string address)
        {
            MemberReport[] reports = MemberReport.ReadAll(await nodes.ReadAsync(address, default).ConfigureAwait(false));
            TargetNode node = new(nodes.Admin, address, nodes.SystemName, nodes.Timeout, ConfigPath: null);
            return new RemoteJournal(node.StateOf(reports.Any(report => report.StreamId == meant.Value) ? $"{meant}" : stream));
        }
    }
}
