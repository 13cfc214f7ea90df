using System.Text.RegularExpressions;
using Akka.Actor;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary><c>raftactors node</c> outlives a failing command, so that <c>raftactors skip</c> can reach it.</summary>
public sealed class SkipToolSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task Node_must_stay_up_and_skip_all_failing_commands_with_the_words_that_the_tool_prints()
    {
        using ProcessGroup nodes = new(output);
        int port = nodes.PortOf(1);
        await File.WriteAllTextAsync(Path.Combine(nodes.FolderOf(1), "node.conf"), $$"""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            akka.loglevel = OFF
            akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            raft-actors {
              node-id = 1
              nodes { 1 = "127.0.0.1:{{port}}" }
              streams = [ { id = 1, state-machine = "{{typeof(Poisoned).FullName}}, {{typeof(Poisoned).Assembly.GetName().Name}}" } ]
            }
            """);
        TestProcess node = nodes.Start(1, TestProgram.DotnetWithTestTypes(Tool.Assembly, "node", "--config", "node.conf"));
        await node.PrintsAsync("The node stays up");
        string failure = node.Errors.Split('\n')[0];
        Assert.Contains("The node stays up", failure);
        long first = long.Parse(Regex.Match(failure, @"entries (\d+)").Groups[1].Value, provider: null);
        string[] skip = $"skip --node 127.0.0.1:{port} --stream 1 --index {first} --all --timeout 60".Split(' ');
        string words = $"skip 2 entries from {first} to {first + 2}";

        (await Tool.RunAsync(skip)).MustBe(1, $"--confirm \"{words}\"");
        (await Tool.RunAsync([.. skip, "--confirm", words])).MustBe(0);

        await node.PrintsAsync("applied 7");
    }

    /// <summary>A byte state machine that gets the commands 0, 7 and 0 once, and fails at a 0.</summary>
    public sealed class Poisoned : IStateMachineFactory, IStateMachine
    {
        private static Task? s_writing;
        private static TaskCompletionSource? s_written;

        public IStateMachine Create(StreamId stream, ExtendedActorSystem system)
        {
            s_written ??= new TaskCompletionSource();
            s_writing ??= Task.Run(async () =>
            {
                RaftStream? own = null;
                await Poll.UntilAsync(async () =>
                    RaftStreams.Get(system).TryGetStream(stream, out own) && (await own.GetStatusAsync()).IsReady);
                LogIndex end = (await own!.GetStatusAsync()).LastEntry.Index + 3;
                Array.ForEach<byte>([0, 7, 0], command => _ = own.ProposeAsync(new[] { command }));
                await Poll.UntilAsync(async () => await own.ReadCommittedAsync(end) is CommittedEntryFound);
                s_written.SetResult();
            });
            return this;
        }

        public void Apply(CommittedEntries entries)
        {
            // A stream that has failed takes no more commands.
            s_written!.Task.Wait();
            foreach (CommittedEntry entry in entries)
            {
                Console.WriteLine(entry.Data.Span[0] == 0 ? throw new InvalidOperationException("zero") : $"applied {entry.Data.Span[0]}");
            }
        }
    }
}
