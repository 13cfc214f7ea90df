using Dapper;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Sqlite.Tests.Moves;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Secrets;

/// <summary>The keys that a state machine generates with <c>NewGuid</c>.</summary>
public sealed class GeneratedKeySpec
{
    [Fact]
    [Trait("Tier", "Quick")]
    public void Keys_without_a_seed_must_depend_on_the_stream_and_the_entry_alone()
    {
        using TemporaryFolder folder = new();
        Registry machine = new();
        using SqliteStore store = (SqliteStore)((IStateOnDisk)machine).OpenStore(folder.Path);
        store.BeginBatch();

        // EF Core got these keys in release 0.5.0. They are in replicated states, so no release may compute others.
        Assert.Equal("f9681ffd-7b10-4f5f-9f6b-845d3759aab9 6747e6b7-bd58-4b50-af04-55b7f7ffc878", Keys(stream: 7, index: 2));
        Assert.Equal(Keys(stream: 7, index: 2), Keys(stream: 7, index: 2));
        Assert.Equal(6, $"{Keys(7, 2)} {Keys(8, 2)} {Keys(7, 3)}".Split(' ').Distinct().Count());
        Assert.True(store.HasRaiseUsedEntry);
        Assert.Equal("No command is being applied.", Assert.Throws<InvalidOperationException>(() => machine.NextKey()).Message);

        string Keys(uint stream, long index)
        {
            ((IGeneratesKeys)machine).Stream = new StreamId(stream);
            store.BeginCommand(new(new Term(1), new LogIndex(index)), TestStore.Now);
            string keys = $"{machine.NextKey()} {machine.NextKey()}";
            store.EndCommand(keepChanges: false);
            return keys;
        }
    }

    [Fact]
    [Trait("Tier", "Quick")]
    public void Keys_of_a_raise_a_command_and_a_timer_must_be_equal_on_all_members_and_after_a_replay()
    {
        using BankCluster members = new(() => new Registry());
        LocalCluster cluster = members.Cluster;
        cluster.Propose(members.Follower, new Register(Repeats: true));
        cluster.Advance(TimeSpan.FromSeconds(2));
        string[] keys = cluster.Query(members.Leader, new Registered());

        NodeId replaying = members.Follower;
        cluster.Stop(replaying);
        Directory.Delete(cluster.StateDirectoryOf(replaying), recursive: true);
        members.Start(replaying);
        cluster.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(3, keys.Distinct().Count());
        Assert.All(cluster.Members, member => Assert.Equal(keys, cluster.Query(member, new Registered())));
        Assert.All(cluster.Members, member => Assert.Equal(StreamHealth.Healthy, cluster.Status(member).Health));
    }

    [Fact]
    public Task Check_of_the_test_kit_must_pass() =>
        StateMachineCheck.RunStrictAsync(() => new Registry(), [new Register(), new Register(Repeats: true)], [new Registered()]);

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Tenants_must_keep_their_rows_in_a_restore_and_never_repeat_a_key()
    {
        await using HostCluster old = Registries(4), restored = Registries(1);
        await old.StartAllAsync();
        foreach (int node in old.Founders)
        {
            await RegisterAsync(await Catalog(old, 1).CreateAsync($"t{node}"));
            await RegisterAsync(await Catalog(old, node).GetAsync("t1"));
        }

        string[] before = await KeysAsync(old);
        string file = old.Folder.File("registries.backup");
        await RaftBackup.WriteAsync(old.System(1), file);
        await old.StopAllAsync();
        await restored.StartHostAsync(1, null, (akka, _) => akka.WithRaft(raft =>
        {
            raft.NodeId = 1;
            raft.DataPath = restored.DataOf(1);
            raft.Nodes = new Dictionary<string, string> { ["1"] = restored.Address(1) };
        }));
        await RaftBackup.RestoreAsync(restored.System(1), [file], new() { Purpose = RestorePurpose.Production });
        await restored.StopAsync(1);
        await restored.StartAllAsync();

        Assert.Equal(before, await KeysAsync(restored));
        await RegisterAsync(await Catalog(restored, 1).GetAsync("t1"));

        // One key from the raise of each tenant, and one from each command.
        Assert.Equal(4 + 9, (await KeysAsync(restored)).Distinct().Count());

        static HostCluster Registries(int nodes) => new(nodes, builder => builder.Services.AddRaftCatalog<Registry, Register>("registries"))
        {
            Timeouts = $"{InProcessCluster.QuickElections}\nraft-actors.stream-defaults.client-timeout = 30s",
        };

        static RaftCatalog<Register> Catalog(HostCluster cluster, int node) => cluster[node].GetRequiredService<RaftCatalog<Register>>();

        static Task<Guid> RegisterAsync(CatalogStream<Register> tenant)
        {
            string key = Guid.NewGuid().ToString("N");
            return Elections.RetryAsync(() => tenant.ProposeOnceAsync(key, new Register()));
        }

        static async Task<string[]> KeysAsync(HostCluster cluster) =>
        [
            .. (await Task.WhenAll(Enumerable.Range(1, 4).Select(
                async n => await (await Catalog(cluster, 1).GetAsync($"t{n}")).QueryAsync(new Registered())))).SelectMany(keys => keys),
        ];
    }

    internal sealed record Register(bool Repeats = false) : ICommand<Guid>;

    internal sealed record Registered : IQuery<string[]>;

    private sealed class Registry : SqliteStateMachine, IStateMachine<Register>, ITimedApply<Register, Guid>, IAnswer<Registered, string[]>
    {
        public Guid NextKey() => NewGuid();

        public override void OnVersionRaised(int previous, int current)
        {
            Connection.Execute("CREATE TABLE keys (id TEXT PRIMARY KEY)");
            Insert();
        }

        public Guid Apply(Register command, IApplyContext context)
        {
            if (command.Repeats)
            {
                context.Schedule("again", new Register(), TimeSpan.FromSeconds(1));
            }

            return Insert();
        }

        public string[] Answer(Registered query) => [.. Connection.Query<string>("SELECT id FROM keys ORDER BY rowid")];

        private Guid Insert()
        {
            Guid id = NewGuid();
            Connection.Execute("INSERT INTO keys VALUES (@id)", new { id });
            return id;
        }
    }
}
