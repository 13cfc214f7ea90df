using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using RaftActors.Hosting;
using RaftActors.Protocol;

namespace Bank;

public static class Endpoints
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    public static void MapBank(this WebApplication app)
    {
        app.MapPut("/accounts/{name}/deposits/{number}", (string name, long number, int amount, IRequiredActor<Account> accounts) =>
            AskAsync(accounts.ActorRef, new Deposit(name, number, amount)));
        app.MapGet("/accounts/{name}", (string name, IRequiredActor<Account> accounts) =>
            AskAsync(accounts.ActorRef, new GetStatement(name)));
        app.MapGet("/ledger", (IRequiredActor<Ledger> ledger) => AskAsync(ledger.ActorRef, new GetLedger()));
        app.MapGet("/node", async (ActorSystem system, IRequiredActor<Account> accounts) => new NodeReport(
            Cluster.Get(system).State.Members.Count(member => member.Status == MemberStatus.Up),
            [.. (await accounts.ActorRef.Ask<CurrentShardRegionState>(GetShardRegionState.Instance, 5 * Timeout))
                .Shards.SelectMany(shard => shard.EntityIds).Order()],
            app.Configuration["Raft:NodeId"] is not null
                && (await system.GetRaftStream("raft-persistence").GetStatusAsync()).Role == Role.Leader));
    }

    private static async Task<IResult> AskAsync(IActorRef actor, object message)
    {
        try
        {
            object answer = await actor.Ask(message, Timeout);
            return answer is WrongNumber wrong ? Results.Conflict(wrong.Statement) : Results.Ok(answer);
        }
        catch (AskTimeoutException)
        {
            return Results.Problem("No answer in time. Send the request again.", statusCode: StatusCodes.Status503ServiceUnavailable);
        }
    }
}
