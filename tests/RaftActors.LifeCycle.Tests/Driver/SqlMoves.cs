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
        string shortened = await new JournalRepairs(cluster, tool, clients).ShortenAsync();
        await tool.DoAsync($"{export} --live");
        await clients.PauseAsync();
        StreamModel model = cluster.Model.ListOf(Account.Main);
        int least = model.MinCount;
        await tool.DoAsync(export);

        string address = cluster.NewAddress(), import = $"persistence import --nodes {address} {database}";
        (Machine machine, IHost host) = await cluster.StartDisklessAsync("archive", builder => AppHost.CreateArchive(builder, address));
        ActorSystem archive = host.Services.GetRequiredService<ActorSystem>();

        // An import that was interrupted has not begun, has finished, or keeps actors from recovering half of their events.
        await EventLoop.DelayAsync(2);
        tool.KillsNext = true;
        await tool.RunAsync(import.Split(' '));
        if (await RecoverAsync(archive, Account.Main) is [_, ..] early)
        {
            model.VerifyPrefix(early, least);
        }

        await tool.DoAsync(import);
        model.VerifyPrefix(await RecoverAsync(archive, Account.Main) ?? [], least);
        long[]? rest = await RecoverAsync(archive, shortened);
        ViolationException.ThrowUnless(rest is [1, 2], "a repair is lost", () => $"{shortened} has [{string.Join(", ", rest ?? [])}]");
        cluster.Bury(machine, host);
        clients.Resume();
    }

    /// <summary>Null if the recovery fails.</summary>
    private static async Task<long[]?> RecoverAsync(ActorSystem system, string id)
    {
        IActorRef account = system.ActorOf(Props.Create<Account>(id));
        Task<long[]> answer = account.Ask<long[]>(new Entries());
        await Cluster.InTimeAsync(Task.WhenAny(answer, account.WatchAsync()), "a recovery in the archive");
        system.Stop(account);
        return answer.IsCompletedSuccessfully ? await answer : null;
    }
}
