using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>A state machine's own migration has destroyed data, and the moment before is restored under the same build.</summary>
[Collection(VirtualTime.Name)]
public sealed class UndoneVersionSpec
{
    [Fact]
    public async Task A_version_must_not_be_raised_again_without_the_operator()
    {
        using TemporaryFolder backups = new();
        (int version, string? until) = (1, null);
        await using VirtualHosts hosts = new(
            3,
            host =>
            {
                (host.Configuration["Raft:BackupPath"], host.Configuration["Raft:RestoreUntil"]) = (backups.Path, until);
                host.Services.AddSingleton(new StrongBox<int>(version)).AddRaftStream<Deposit>(Main).AddHealthChecks();
            },
            akka => akka.WithRaftStream<Forgetful>(Main));
        await RestartAsync();
        await Stream().ProposeAsync(new Deposit(5));
        await WaitAsync(1);
        string before = Shop.Now;
        await WaitAsync(1);
        version = 2;
        await RestartAsync();
        Assert.Equal(0, await Stream().QueryAsync(new Balance()));

        until = before;
        await RestartAsync(losesDisks: true);
        await RestartAsync();

        Assert.Equal(5, await Stream().QueryAsync(new Balance()));
        string nodes = string.Join(',', hosts.Founders.Select(hosts.Address));
        Expect(await hosts.RunToolAsync("status", "--nodes", nodes), 10, "would repeat the migration to version 2", "raftactors finalize");
        Expect(await hosts.RunToolAsync("finalize", "--node", hosts.Address(2)), 0);
        Assert.Equal(0, await Stream().QueryAsync(new Balance()));
        version = 3;
        await RestartAsync();
        Assert.Equal(3, (await hosts.System(1).GetRaftStream(Main).GetStatusAsync()).EffectiveVersion);

        RaftStream<Deposit> Stream() => hosts[1].GetRequiredService<RaftStream<Deposit>>();

        async Task RestartAsync(bool losesDisks = false)
        {
            await hosts.StopAllAsync();
            Array.ForEach(losesDisks ? [1, 2, 3] : (int[])[], hosts.LoseDisk);
            await hosts.StartAllAsync();
            await WaitAsync(120);
        }
    }

    private sealed class Forgetful(StrongBox<int> build)
        : IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Balance, long>, ISnapshotOf<long>
    {
        private long _balance;

        public int StateMachineVersion => build.Value;

        public void OnVersionRaised(int previous, int current) => _balance = current == 2 ? 0 : _balance;

        public long Apply(Deposit command) => _balance += command.Amount;

        public long Answer(Balance query) => _balance;

        public long Save() => _balance;

        public void Load(long state) => _balance = state;
    }
}
