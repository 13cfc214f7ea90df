using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Testing;

public sealed class TestNodeClusterSpec
{
    [Theory]
    [InlineData]
    [InlineData("akka.tcp://another-name@127.0.0.1:1")]
    public async Task Test_node_must_form_a_cluster_of_its_own_whatever_the_seed_nodes(params string[] seeds)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("test", akka => akka.WithClustering(new ClusterOptions { SeedNodes = seeds })).AddRaftTestNode();
        using IHost host = builder.Build();

        await host.StartAsync();

        Cluster cluster = Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
        Assert.Empty(cluster.Settings.SeedNodes);
        await Poll.UntilAsync(() => cluster.SelfMember.Status == MemberStatus.Up);
        await host.StopAsync();
    }
}
