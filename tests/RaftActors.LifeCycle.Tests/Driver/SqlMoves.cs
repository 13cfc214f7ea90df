using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The journal is exported to Akka.Persistence.Sql, and imported into a new node, where its actor must recover.</summary>
internal sealed class SqlMoves(Cluster cluster, Tool tool, Clients clients)
{
    public async Task MoveAsync()
    {
        string database = $"--provider SQLite --connection DataSource={cluster.NewFile("db")};Pooling=false";
        string export = $"persistence export --nodes {string.Join(',', cluster.Nodes.Select(node => node.Address))} {database}";
        await tool.DoAsync($"{export} --live");
        await clients.PauseAsync();
        StreamModel model = cluster.Model.ListOf(Account.Main);
        int least = model.MinCount;
        await tool.DoAsync(export);

        (Machine machine, string address) = (cluster.NewMachine(disk: null), cluster.NewAddress());
        IHost host = AppHost.CreateArchive(cluster.NewBuilder("archive", machine, cluster.WriteSettings(machine, null)), address);
        await Cluster.InTimeAsync(Task.Run(() => host.StartAsync()), "the start of the archive");
        await tool.DoAsync($"persistence import --nodes {address} {database}");
        IActorRef account = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Account>(Account.Main));
        model.VerifyPrefix(await account.Ask<long[]>(new Entries(), Cluster.Patience), least);
        cluster.Bury(machine, host);
        clients.Resume();
    }
}
