using Akka.Actor;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>Tells a journal that holds a stream from an unused one, on which a member has at most waited for the other founders.</summary>
internal static class JournalUse
{
    /// <summary>How many events a search reads at a time. Each may be a whole batch of entries.</summary>
    private const int PageEvents = 64;

    public static bool IsUnused(IEnumerable<RaftEvent?> events) => events.All(static e => e is IncarnationTaken { Founding: null });

    /// <summary>Reads the first events of a journal, whether its member runs or not. An unused one has one event at most.</summary>
    /// <exception cref="RaftActorsException">The journal cannot be read.</exception>
    public static async Task<bool> IsUnusedAsync(ActorSystem system, string plugin, string persistenceId)
    {
        JournalPage first = await ReadAsync(system, plugin, persistenceId, 1, 2).ConfigureAwait(false);
        return IsUnused(first.Events.Select(static stored => (stored.Payload as JournaledIncarnation)?.Event));
    }

    /// <summary>True if a journal no longer has its first event. If its log is empty, its data has been deleted on purpose.</summary>
    /// <exception cref="RaftActorsException">The journal cannot be read.</exception>
    public static async Task<bool> WasDeletedAsync(ActorSystem system, string plugin, string persistenceId)
    {
        JournalPage first = await ReadAsync(system, plugin, persistenceId, 1, 1).ConfigureAwait(false);
        return first.Events is [var oldest, ..] ? oldest.SequenceNr > 1 : first.Highest > 0;
    }

    /// <summary>Reads a journal up to the first event that has its incarnation ID; 0 if none has.</summary>
    /// <exception cref="RaftActorsException">The journal cannot be read.</exception>
    public static async Task<ulong> IncarnationAsync(ActorSystem system, string plugin, string persistenceId)
    {
        ulong incarnation = 0;
        long next = 1;
        while (incarnation == 0
            && await ReadAsync(system, plugin, persistenceId, next, PageEvents).ConfigureAwait(false) is { Events: [.., var last] } page)
        {
            incarnation = page.Events.Select(static stored => IncarnationIn(stored.Payload)).FirstOrDefault(static found => found != 0);
            next = last.SequenceNr + 1;
        }

        return incarnation;
    }

    private static ulong IncarnationIn(object payload) => (payload as JournaledEvent)?.Content switch
    {
        IncarnationTaken taken => taken.Incarnation,
        LogCompacted compacted => compacted.Incarnation,
        _ => 0,
    };

    private static async Task<JournalPage> ReadAsync(ActorSystem system, string plugin, string persistenceId, long from, long max)
    {
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(plugin);
        TimeSpan timeout = JournalPages.TimeoutOf(system.Settings.Config, plugin);
        IActorRef reader = system.ActorOf(JournalReader.Props(journal, persistenceId, timeout));
        ReadPage request = new(from, long.MaxValue, max) { Finish = static page => page };
        Task<JournalPage> answer = reader.Ask<JournalPage>(request, Timeout.InfiniteTimeSpan);
        if (await Task.WhenAny(answer, system.WhenTerminated).ConfigureAwait(false) != answer)
        {
            throw new RaftActorsException("The actor system has terminated.");
        }

        JournalPage read = await answer.ConfigureAwait(false);
        return read.Failure is { } failure
            ? throw new RaftActorsException($"The journal of '{persistenceId}' cannot be read: {failure.Message}", failure)
            : read;
    }
}
