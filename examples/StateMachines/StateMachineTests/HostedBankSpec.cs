using System.Text;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;

namespace StateMachineTests;

/// <summary>The state machine as the application runs it: set up with Akka.Hosting.</summary>
public sealed class HostedBankSpec : Akka.Hosting.TestKit.TestKit
{
    protected override void ConfigureServices(HostBuilderContext context, IServiceCollection services) => services.AddRaftTestNode();

    protected override void ConfigureAkka(AkkaConfigurationBuilder builder, IServiceProvider provider) =>
        builder.WithRaftStream<BankStateMachine>("bank");

    [Fact]
    public async Task A_transfer_must_be_answered()
    {
        ProposalAnswer answer = await Sys.GetRaftStream("bank").ProposeAsync(
            BankStateMachine.Transfer("ann", "bob", 30), cancellationToken: TestContext.Current.CancellationToken);

        Assert.Equal("ok", Encoding.UTF8.GetString(Assert.IsType<ProposalCommitted>(answer).Result.Span));
    }
}
