using Akka.Actor;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>One instance of an <see cref="Account"/> on one node, until it stops.</summary>
internal sealed class Incarnation
{
    private readonly ServiceNode _node;
    private readonly Machine _machine;
    private readonly ActorSystem _system;
    private readonly IActorRef _actor;
    private readonly Task _stopped;
    private bool _hasRecovered;

    public Incarnation(ServiceNode node, string id)
    {
        (_node, _machine, _system) = (node, node.Machine!, node.Get<ActorSystem>());
        _actor = _machine.IsKilled ? throw new RaftActorsException($"{node} has died.") : _system.ActorOf(Props.Create<Account>(id));
        _stopped = _actor.WatchAsync();
    }

    public bool IsAlive => !_stopped.IsCompleted && _node.IsRunning && _node.Machine == _machine;

    /// <summary>Recovers an account on a node, and returns the numbers of its deposits.</summary>
    public static async Task<long[]> RecoverAsync(ServiceNode node, string id)
    {
        Incarnation reader = new(node, id);
        long[] numbers = await reader.AskAsync<long[]>(new Entries());
        reader.Stop();
        return numbers;
    }

    public void Stop() => _actor.Tell(PoisonPill.Instance);

    /// <summary>Stores these events atomically, and tells the model the outcome.</summary>
    public async Task DepositAsync(StreamModel model, List<Account.Deposit> deposits)
    {
        deposits.ForEach(deposit => model.Begin(deposit.Number, setsTimer: false));
        try
        {
            int place = await AskAsync<int>(deposits.ToArray()) - deposits.Count;
            deposits.ForEach(deposit => model.Acknowledge(deposit.Number, ++place));
        }
        catch (RaftActorsException e) when (e.Message.Contains("was refused", StringComparison.Ordinal))
        {
            deposits.ForEach(deposit => model.Refuse(deposit.Number));
            throw;
        }
    }

    public Task<T> AskAsync<T>(object message) => _node.CallAsync(async _ =>
    {
        Task<T> answer = _actor.Ask<T>(message);

        // A node's first recovery waits minutes for a majority, so its caller has to give up. A write must end by itself.
        Task limit = Task.Delay(_hasRecovered ? Timeout.InfiniteTimeSpan : Cluster.Patience / 3);
        if (await Task.WhenAny(answer, _stopped, limit) == limit)
        {
            _system.Stop(_actor);
            await _stopped;
        }

        _hasRecovered |= answer.IsCompleted;
        return answer.IsCompleted ? await answer : throw new RaftActorsException("The persistent actor has stopped.");
    });
}
