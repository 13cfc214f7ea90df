using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace RaftActors.LifeCycle.Tests.Driver.Dossiers;

/// <summary>
/// Talks to the journal and the snapshot store of one node as a persistent actor does, but with any numbers and bounds. It makes one
/// request at a time, and throws a <see cref="RaftActorsException"/> if that fails.
/// </summary>
internal sealed class PluginCaller : IDisposable
{
    private readonly IActorRef _self;
    private Action<object>? _onReply;

    public PluginCaller(NodeProcess process)
    {
        Process = process;
        _self = process.RunningSystem.ActorOf(Props.Create<Receiver>(new Action<object>(reply => _onReply?.Invoke(reply))));
    }

    public NodeProcess Process { get; }

    private PersistenceExtension Plugins => Akka.Persistence.Persistence.Instance.Apply(Process.RunningSystem);

    /// <summary>Sends one batch of atomic writes, and returns the sequence numbers that are rejected.</summary>
    public async Task<long[]> WriteAsync(string id, string writer, Dossier.Event[][] batch)
    {
        AtomicWrite[] writes =
        [
            .. batch.Select(events => new AtomicWrite(ImmutableList.CreateRange<IPersistentRepresentation>(
                events.Select(e => new Persistent(new Tagged(e.Deposit, e.Tags), e.SequenceNr, id, writerGuid: writer))))),
        ];
        int count = 1 + batch.Sum(events => events.Length);
        List<object> replies = await CallAsync(Plugins.JournalFor(""), new WriteMessages(writes, _self, 1), all => all.Count == count);
        return replies[0] is WriteMessagesFailed failed
            ? throw Failure(failed.Cause)
            : [.. replies.OfType<WriteMessageRejected>().Select(rejected => rejected.Persistent.SequenceNr)];
    }

    public async Task<(IPersistentRepresentation[] Events, long Highest)> ReplayAsync(string id, long from, long to, long max)
    {
        List<object> replies =
            await CallAsync(Plugins.JournalFor(""), new ReplayMessages(from, to, max, id, _self), all => all[^1] is not ReplayedMessage);
        return replies[^1] is RecoverySuccess success
            ? ([.. replies.OfType<ReplayedMessage>().Select(replayed => replayed.Persistent)], success.HighestSequenceNr)
            : throw Failure(((ReplayMessagesFailure)replies[^1]).Cause);
    }

    public async Task DeleteAsync(string id, long to)
    {
        if (await CallAsync(Plugins.JournalFor(""), new DeleteMessagesTo(id, to, _self), _ => true) is [DeleteMessagesFailure failure])
        {
            throw Failure(failure.Cause);
        }
    }

    /// <summary>Any request to the snapshot store, whose success is a <typeparamref name="T"/>.</summary>
    public async Task<T> AskStoreAsync<T>(object request) => (await CallAsync(Plugins.SnapshotStoreFor(""), request, _ => true))[0] switch
    {
        T success => success,
        var failure => throw new RaftActorsException($"{failure}"),
    };

    public void Dispose() => Process.System.Stop(_self);

    private static RaftActorsException Failure(Exception cause) => new(cause.Message, cause);

    private Task<List<object>> CallAsync(IActorRef plugin, object request, Func<List<object>, bool> isComplete) =>
        Process.Node.CallAsync(async _ =>
        {
            List<object> replies = [];
            TaskCompletionSource answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _onReply = reply =>
            {
                replies.Add(reply);
                if (isComplete(replies))
                {
                    answered.TrySetResult();
                }
            };
            plugin.Tell(request, _self);

            // A node's first recovery waits minutes for a majority, so its caller has to give up.
            await Task.WhenAny(answered.Task, Process.System.WhenTerminated).WaitAsync(Cluster.Patience / 3);
            return answered.Task.IsCompleted ? replies : throw new RaftActorsException($"{Process.Node} has stopped.");
        });

    private sealed class Receiver(Action<object> onReply) : UntypedActor
    {
        protected override void OnReceive(object message) => onReply(message);
    }
}
