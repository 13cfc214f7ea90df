using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>The backups of a tenant whose command or query never returns.</summary>
[Collection(VirtualTime.Name)]
public sealed class HungTenantBackupSpec
{
    private const long Hangs = 13;

    [Fact]
    public async Task A_tenant_that_hangs_right_after_its_election_must_cause_no_gap()
    {
        TaskCompletionSource released = new();
        await using BackedUpBank bank = new();
        bank.AddCatalog = services => services.AddSingleton(released).AddRaftCatalog<HangingAccount, Deposit>("accounts");
        await bank.StartAsync();
        await bank.DepositAsync(100);

        CatalogStream<Deposit> tenant = await bank.Hosts.Catalog(1).CreateAsync("hung");
        await tenant.ProposeAsync(new Deposit(1));
        await Assert.ThrowsAsync<ProposalFailedException>(() => tenant.ProposeAsync(new Deposit(Hangs)));
        (long balance, string moment) = await bank.DepositAsync();
        await bank.DepositAsync(100);
        await bank.KillAsync(losesDisks: true);
        released.SetResult();

        await bank.RestoreAsync("--until", moment);

        Assert.Equal((balance, "hung=1"), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    [Fact]
    public async Task A_query_that_hangs_on_the_leader_must_not_delay_a_whole_backup()
    {
        TaskCompletionSource released = new();
        await using BackedUpBank bank = new(retention: "8min");
        bank.AddCatalog = services => services.AddSingleton(released).AddRaftCatalog<HangingAccount, Deposit>("accounts");
        await bank.StartAsync();
        await bank.DepositAsync(1, "hung");
        StreamId id = (await bank.Hosts.Catalog(1).GetAsync("hung")).Id;
        int leader = bank.Hosts.Running.Single(node => RaftStreams.Get(bank.Hosts.System(node)).GetStream(id).LeadingTerm != Term.Zero);
        CatalogStream<Deposit> tenant = await bank.Hosts.Catalog(leader).GetAsync("hung");

        // A whole backup is due after a quarter of the retention.
        await WaitAsync(100);
        await Assert.ThrowsAsync<QueryFailedException>(() => tenant.QueryAsync(new EndlessReport()));
        Assert.Empty(bank.Files($"{id}-*.zst"));

        // The leader's own attempt would time out only at about this time.
        await WaitAsync(24);

        string[] wholes = bank.Files($"{id}-*.zst");
        released.SetResult();
        Assert.NotEmpty(wholes);
    }

    private sealed record EndlessReport : IQuery<long>;

    private sealed class HangingAccount(TaskCompletionSource released)
        : IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Balance, long>, IAnswer<EndlessReport, long>, ISnapshotOf<long>
    {
        private long _balance;

        public long Apply(Deposit command)
        {
            if (command.Amount == Hangs)
            {
                released.Task.Wait();
            }

            return _balance += command.Amount;
        }

        public long Answer(Balance query) => _balance;

        public long Answer(EndlessReport query)
        {
            released.Task.Wait();
            return _balance;
        }

        public long Save() => _balance;

        public void Load(long state) => _balance = state;
    }
}
