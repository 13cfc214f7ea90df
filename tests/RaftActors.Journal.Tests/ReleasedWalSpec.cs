using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>A cluster on the write-ahead logs that an earlier release has written.</summary>
[Trait("Tier", "Quick")]
public sealed class ReleasedWalSpec
{
    private const int Entries = 3000;
    private const int EntryBytes = 100;
    private const long LastCommitted = 3001;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Every_entry_that_an_earlier_release_stored_must_be_applied_on_all_nodes()
    {
        using ReleasedFolders data = new("e286768-wal.tar.gz");

        // The addresses are those that the cluster had.
        ImmutableArray<Member> members = [.. Enumerable.Range(1, 3).Select(i => new Member(new NodeId((uint)i), MemberKind.Voter, $"127.0.0.1:{21400 + i}"))];
        Counting[] machines = [new(), new(), new()];
        await using InProcessCluster cluster = new(3) { Name = "raftactors", Timeouts = InProcessCluster.ProductDefaults };
        List<ActorSystem> systems = [];
        for (int i = 0; i < members.Length; i++)
        {
            Counting machine = machines[i];
            systems.Add(cluster.StartSystem(i + 1, ConfigurationFactory.ParseString($$"""
                akka.remote.dot-netty.tcp.port = {{21401 + i}}
                raft-actors.stream-defaults.stop-timeout = 200ms
                raft-actors.journal.wal.directory = {{TestHocon.Quote($"{data.Path}/old-walbench/n{i}/journal")}}
                """).WithFallback(Plugins.Config(Path.Combine(data.Path, "unused")))));
            await RaftStreams.Get(systems[i]).StartStreamAsync(
                new StreamDefinition { Id = new StreamId(1), NodeId = members[i].Id, Members = members, StateMachine = () => machine });
        }

        foreach ((Counting machine, ActorSystem system) in machines.Zip(systems))
        {
            await machine.Complete.Task.WaitAsync(Patience);
            StreamStatus status = await RaftStreams.Get(system).GetStream(new StreamId(1)).GetStatusAsync();
            Assert.True(status.CommitIndex.Value >= LastCommitted, $"commit index {status.CommitIndex}");
            Assert.Equal(Entries, machine.Found);
            Assert.Null(machine.Wrong);
        }

        // That release knew of no identities: the stream gets one, the same everywhere.
        StreamIdentity[] identities = await Task.WhenAll(systems.Select(IdentityAsync));
        Assert.Single(identities.Distinct());
    }

    private static async Task<StreamIdentity> IdentityAsync(ActorSystem system)
    {
        RaftStream stream = RaftStreams.Get(system).GetStream(new StreamId(1));
        return (await Poll.UntilAsync(() => stream.GetStatusAsync(), s => s.Identity.IsGiven, Patience)).Identity;
    }

    private sealed class Counting : IStateMachine
    {
        public TaskCompletionSource Complete { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Found { get; private set; }

        public string? Wrong { get; private set; }

        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                Found++;
                if (entry.Data.Length != EntryBytes || entry.Term != new Term(1))
                {
                    Wrong ??= $"entry {entry.Index} has {entry.Data.Length} bytes and is of term {entry.Term}";
                }
            }

            if (Found >= Entries)
            {
                Complete.TrySetResult();
            }
        }
    }
}
