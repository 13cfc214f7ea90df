using Akka.Actor;
using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The callers of the stream with an immutable state.</summary>
internal sealed class Tallies(Cluster cluster, Func<long> nextNumber)
{
    public Task WriteAsync() => CallAsync(async (tally, model) =>
    {
        long number = nextNumber();
        model.Begin(number, setsTimer: false);
        try
        {
            model.Acknowledge(number, await tally.ProposeAsync(new Tally.Add(number)));
        }
        catch (ProposalFailedException e) when (e.IsCertainlyNotApplied)
        {
            ViolationException.ThrowUnless(!BadCommands.HasThrown(e), CallerModel.InnocentFails, () => $"{number}: {e.Message}");
            model.Refuse(number);
            throw;
        }
    });

    public Task FailAsync() => CallAsync(async (tally, _) =>
    {
        cluster.Incidents.OnBadCommand(Tally.Name, isTimer: false);
        await tally.ProposeAsync(new Tally.Fail(Book.Poison));
        throw new ViolationException("false answer", $"a command that throws was acknowledged in {Tally.Name}");
    });

    public Task CheckAsync() => Cluster.RetryAsync("the stream with an immutable state does not serve", async () =>
    {
        await WriteAsync();
        await CallAsync(async (tally, model) =>
        {
            int least = model.MinCount;
            model.Verify(await tally.QueryAsync(new Entries()), least);
        });
    });

    private Task CallAsync(Func<RaftStream<Tally.ITallyCommand>, StreamModel, Task> call)
    {
        ServiceNode node = cluster.AnyNode();
        return node.CallAsync(async _ =>
        {
            await call(node.Get<ActorSystem>().GetRaftStream<Tally.ITallyCommand>(Tally.Name), cluster.Model.ListOf(Tally.Name));
            return node;
        });
    }
}
