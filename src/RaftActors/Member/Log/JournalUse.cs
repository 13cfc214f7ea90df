using Akka.Actor;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>Tells a journal that holds a stream from an unused one, on which a member has at most waited for the other founders.</summary>
internal static class JournalUse
{
    public static bool IsUnused(IEnumerable<RaftEvent?> events) => events.All(static e => e is IncarnationTaken { Founding: null });

    /// <summary>Reads the first events of a journal, whether its member runs or not. An unused one has one event at most.</summary>
    /// <exception cref="RaftActorsException">The journal cannot be read.</exception>
    public static async Task<bool> IsUnusedAsync(ActorSystem system, string plugin, string persistenceId)
    {
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(plugin);
        TimeSpan timeout = JournalPages.TimeoutOf(system.Settings.Config, plugin);
        IActorRef reader = system.ActorOf(JournalReader.Props(journal, persistenceId, timeout));
        ReadPage request = new(1, long.MaxValue, 2) { Finish = static page => page };
        Task<JournalPage> answer = reader.Ask<JournalPage>(request, Timeout.InfiniteTimeSpan);
        if (await Task.WhenAny(answer, system.WhenTerminated).ConfigureAwait(false) != answer)
        {
            throw new RaftActorsException("The actor system has terminated.");
        }

        JournalPage first = await answer.ConfigureAwait(false);
        return first.Failure is { } failure
            ? throw new RaftActorsException($"The journal of '{persistenceId}' cannot be read: {failure.Message}", failure)
            : IsUnused(first.Events.Select(static stored => (stored.Payload as JournaledIncarnation)?.Event));
    }
}
