using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Nodes with storage of their own on one in-memory network. On real threads, because backups are files.</summary>
internal sealed class BackupSite : IAsyncDisposable
{
    public static readonly StreamId Stream = new(7);

    private readonly InProcessCluster _hosts = new(0) { Name = "tests" };
    private readonly string _network = $"backup-{Guid.NewGuid():N}";

    public TemporaryFolder Folder => _hosts.Folder;

    public InMemoryNetwork Network => InMemoryNetwork.Named(_network);

    public string File => Folder.File("ledger.backup");

    public static ImmutableArray<Member> Voters(params uint[] ids) =>
        [.. ids.Select(id => new Member(new NodeId(id), MemberKind.Voter, $"n{id}:1"))];

    public static async Task<RaftStream> StartAsync(
        ActorSystem system, ImmutableArray<Member> members, Func<IStateMachine> machine, StreamId? stream = null)
    {
        RaftStreams streams = RaftStreams.Get(system);
        return await streams.StartStreamAsync(new StreamDefinition
        {
            Id = stream ?? Stream,
            Name = stream is null ? "ledger" : null,
            NodeId = streams.Settings.NodeId,
            Members = members,
            Join = members.IsEmpty,
            StateMachine = machine,
        });
    }

    /// <summary>Asks for elections until this member leads: the election timeouts are long.</summary>
    public static Task ElectAsync(RaftStream stream) => Poll.UntilAsync(async () =>
    {
        await stream.TriggerElectionAsync();
        await stream.ReadBarrierAsync();
        return await stream.GetStatusAsync() is { Role: Role.Leader, IsReady: true };
    });

    public static async Task<ProposalCommitted> WriteAsync(RaftStream stream, string text, SessionSerial session = default) =>
        Assert.IsType<ProposalCommitted>(await stream.ProposeAsync(Encoding.UTF8.GetBytes(text), new ProposeOptions { Session = session }));

    public static async Task<string[]> ReadAsync(RaftStream stream, ReadConsistency consistency = ReadConsistency.Linearizable) =>
        Encoding.UTF8.GetString(Assert.IsType<ReadCompleted>(await stream.QueryAsync(default, consistency)).Result.Span)
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public ActorSystem Node(uint id, string hocon = "")
    {
        Config own = ConfigurationFactory.ParseString(
            $$"""
            akka.persistence.journal.plugin = akka.persistence.journal.inmem
            akka.persistence.snapshot-store.plugin = akka.persistence.snapshot-store.inmem
            raft-actors.node-id = {{id}}
            raft-actors.backup.restore-as = production
            raft-actors.stream-defaults.stop-timeout = 100ms
            # Otherwise a pause makes the leader log answer limits, and the tests expect a backup to end with their last command.
            raft-actors.stream-defaults.stop-on-exception = on
            {{hocon}}
            """);
        return _hosts.StartSystem(
            _hosts.NewOutsider(), own.WithFallback(TestConfig.InMemoryNetwork(_network, $"n{id}:1")).WithFallback(TestConfig.Fast));
    }

    /// <summary>Starts a cluster, from <see cref="File"/> if there are options. Its first member leads.</summary>
    public async Task<(ActorSystem System, RaftStream Stream)[]> ClusterAsync(
        ImmutableArray<Member> members, Func<IStateMachine> machine, RestoreOptions? restore = null, string hocon = "")
    {
        List<(ActorSystem, RaftStream Stream)> nodes = [];
        foreach (Member member in members)
        {
            ActorSystem system = Node(member.Id.Value, hocon);
            if (restore is not null)
            {
                await RaftBackup.RestoreAsync(system, [File], restore.Members.IsDefault ? restore with { Members = members } : restore);
            }

            nodes.Add((system, await StartAsync(system, restore?.Members is { IsDefault: false } all ? all : members, machine)));
        }

        await ElectAsync(nodes[0].Stream);
        return [.. nodes];
    }

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    /// <summary>Unlike <see cref="Progress{T}"/>, it runs inside the operation.</summary>
    public sealed class Inline(Action<BackupProgress> report) : IProgress<BackupProgress>
    {
        public void Report(BackupProgress value) => report(value);
    }
}
