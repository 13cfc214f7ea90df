using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;
using RaftActors.Persistence;

namespace StateMachineTests;

/// <summary>A persistent actor on the replicated journal.</summary>
public sealed class PersistentActorSpec : Akka.Hosting.TestKit.TestKit
{
    protected override void ConfigureServices(HostBuilderContext context, IServiceCollection services) => services.AddRaftTestNode();

    protected override void ConfigureAkka(AkkaConfigurationBuilder builder, IServiceProvider provider) => builder.WithRaftPersistence();

    [Fact]
    public async Task An_account_must_recover_its_balance()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        IActorRef account = Sys.ActorOf<Account>();
        Assert.Equal(30, await account.Ask<int>(30, cancellation));
        await account.GracefulStop(TimeSpan.FromSeconds(30));

        Assert.Equal(35, await Sys.ActorOf<Account>().Ask<int>(5, cancellation));
    }

    private sealed class Account : ReceivePersistentActor
    {
        private int _balance;

        public Account()
        {
            Recover<int>(amount => _balance += amount);
            Command<int>(amount => Persist(amount, _ => Sender.Tell(_balance += amount)));
        }

        public override string PersistenceId => "ann";
    }
}
