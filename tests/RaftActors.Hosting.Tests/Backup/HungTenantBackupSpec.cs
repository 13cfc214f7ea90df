using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>A command that hangs was never acknowledged, so the backups lack nothing while it hangs.</summary>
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

    private sealed class HangingAccount(TaskCompletionSource released)
        : IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Balance, long>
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
    }
}
