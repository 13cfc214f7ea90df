using Akka.Persistence;
using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Dossiers;

/// <summary>Writes, deletes and replays the events of a <see cref="Dossier"/>.</summary>
internal sealed class EventWork(Cluster cluster, Dossier dossier)
{
    private const string StaleWriter = "a stale writer is accepted";

    // The journal remembers eight, and refuses an older one only by its numbers.
    private const int MaxWriters = 8;

    private long _numbers;

    /// <summary>The atomic writes of a batch that has failed, or is under way. Any first ones may be stored.</summary>
    public Dossier.Event[][] Undecided { get; private set; } = [];

    /// <summary>A batch of atomic writes, of which some cannot be stored. Sometimes a new incarnation sends it.</summary>
    public async Task WriteAsync(PluginCaller caller)
    {
        if (dossier.Writers < MaxWriters && dossier.Spent > 0 && cluster.Random.Next(3) == 0)
        {
            (dossier.Writers, dossier.Spent) = (dossier.Writers + 1, dossier.Highest);
        }

        Dossier.Event[][] batch = [.. Enumerable.Range(0, cluster.OneOf(1, 1, 2, 3)).Select(_ => DrawAtomicWrite())];
        Dossier.Event[][] bad = Array.FindAll(batch, events => events.Any(IsUnfit));
        Undecided = [.. batch.Except(bad)];
        long[] rejected = await caller.WriteAsync(dossier.Id, $"{dossier.Writers}", batch);
        bool isExpected = rejected.SequenceEqual(bad.SelectMany(events => events).Select(e => e.SequenceNr));
        ThrowUnless(isExpected, "wrong events are rejected", () => $"{dossier.Id}: [{string.Join(", ", rejected)}]");
        dossier.Events.AddRange(Undecided.SelectMany(events => events));
        Undecided = [];
    }

    /// <summary>More batches than the journal indexes together, and then a recovery from each event.</summary>
    public async Task WriteManyAsync(PluginCaller caller)
    {
        for (int batch = 0; batch < 34; batch++)
        {
            await WriteAsync(caller);
        }

        foreach (Dossier.Event first in dossier.Present.ToArray())
        {
            await ReplayAsync(caller, first.SequenceNr, long.MaxValue, max: 1);
        }
    }

    /// <summary>An incarnation that has missed the last event, or a superseded one whose rejections have carried it past that.</summary>
    public async Task WriteStaleAsync(PluginCaller caller)
    {
        bool isSuperseded = dossier.Writers > 1 && cluster.Random.Next(2) == 0;
        (string writer, long first) =
            isSuperseded ? ($"{cluster.Random.Next(1, dossier.Writers)}", dossier.Highest + 1) : ("late", dossier.Highest);

        // Behind these, it shares its command with operations that succeed.
        Task others = Task.WhenAll(Enumerable.Range(0, cluster.OneOf(0, 6)).Select(other => Cluster.TryAsync(async () =>
        {
            using PluginCaller neighbour = new(caller.Process);
            await neighbour.DeleteAsync($"nobody/{other}", to: 1);
        })));
        bool isStored = first > 0 && await IsStoredAsync(caller, writer, first);
        await others;
        ThrowUnless(!isStored, StaleWriter, () => $"writer {writer} of {dossier.Writers} has stored event {first} of {dossier.Id}");
    }

    /// <summary>Whether the journal takes an event that follows one which it does not have, as from an actor of a lost history.</summary>
    public Task<bool> WriteAfterGapAsync(PluginCaller caller) =>
        IsStoredAsync(caller, $"{dossier.Writers}", Math.Max(dossier.Spent, dossier.Highest) + 100);

    /// <summary>Mostly the first events, but also deleted ones, and numbers that are not used yet.</summary>
    public async Task DeleteAsync(PluginCaller caller)
    {
        await DeleteAsync(caller, cluster.Random.Next(6) switch
        {
            0 => long.MaxValue,
            1 => dossier.Highest + 2,
            2 => cluster.Random.NextInt64(dossier.DeletedTo + 1),
            _ => dossier.DeletedTo + cluster.Random.Next(1, 4),
        });
        await ReplayAsync(caller, 1, long.MaxValue, max: 2);
    }

    public async Task DeleteAsync(PluginCaller caller, long to)
    {
        await caller.DeleteAsync(dossier.Id, to);
        dossier.DeletedTo = Math.Max(dossier.DeletedTo, Math.Min(to, dossier.Highest));
    }

    /// <summary>A recovery with any bounds.</summary>
    public Task ReplayAsync(PluginCaller caller) => ReplayAsync(
        caller, cluster.OneOf(1, AnyNumber()), cluster.OneOf(long.MaxValue, AnyNumber()), cluster.OneOf(long.MaxValue, AnyNumber()));

    public async Task ReplayAsync(PluginCaller caller, long from, long to, long max)
    {
        (IPersistentRepresentation[] events, long highest) = await caller.ReplayAsync(dossier.Id, from, to, max);
        IEnumerable<Dossier.Event> expected =
            dossier.Present.Where(e => e.SequenceNr >= from && e.SequenceNr <= to).Take((int)Math.Min(max, int.MaxValue));
        ThrowUnless(AreEqual(events, expected), "a recovery has wrong events", () => $"from {from} to {to}, {max}: {Describe(events)}");
        ThrowUnless(highest == dossier.Highest, "wrong highest number", () => $"{dossier.Id} has {highest}, not {dossier.Highest}");
    }

    /// <summary>A recovery during a deletion fails, or has the events of before or of afterwards.</summary>
    public async Task DeleteDuringReplayAsync(PluginCaller caller)
    {
        Dossier.Event[] before = [.. dossier.Present];
        IPersistentRepresentation[]? events = null;
        Task replay = Cluster.TryAsync(async () =>
        {
            using PluginCaller other = new(NodeProcess.Of(cluster.AnyNode()));
            await EventLoop.DelayAsync(cluster.UpTo(0.01));
            events = (await other.ReplayAsync(dossier.Id, 1, long.MaxValue, long.MaxValue)).Events;
        });
        await DeleteAsync(caller, dossier.Highest - 1);
        await replay;
        bool isWhole = events is null || AreEqual(events, before) || AreEqual(events, dossier.Present);
        ThrowUnless(isWhole, "a recovery misses deleted events", () => Describe(events!));
    }

    /// <summary>After a failed batch, each of its atomic writes is there whole or not at all.</summary>
    public async Task CheckUndecidedAsync(PluginCaller caller)
    {
        IPersistentRepresentation[] events = (await caller.ReplayAsync(dossier.Id, 1, long.MaxValue, long.MaxValue)).Events;
        bool isAtomic = Enumerable.Range(0, Undecided.Length + 1)
            .Any(stored => AreEqual(events, dossier.Present.Concat(Undecided.Take(stored).SelectMany(write => write))));
        ThrowUnless(isAtomic, "applied in part", () => Describe(events));
    }

    private static bool IsUnfit(Dossier.Event e) => e.Deposit.Note == Account.Unwritable || e.Tags.Any(tag => tag.Length > 8000);

    private static bool AreEqual(IPersistentRepresentation[] events, IEnumerable<Dossier.Event> expected) =>
        events.Select(e => (e.SequenceNr, e.Payload)).SequenceEqual(expected.Select(e => (e.SequenceNr, (object)e.Deposit)));

    private string Describe(IPersistentRepresentation[] events) =>
        $"{dossier.Id} gives [{string.Join(", ", events.Select(e => e.SequenceNr))}], "
        + $"and has [{string.Join(", ", dossier.Present.Select(e => e.SequenceNr))}]";

    private long AnyNumber() => cluster.Random.NextInt64(dossier.Highest + 2);

    private async Task<bool> IsStoredAsync(PluginCaller caller, string writer, long first)
    {
        bool isStored = false;
        await Cluster.TryAsync(async () => isStored = await caller.WriteAsync(dossier.Id, writer, [[new(first, new(0), [])]]) is []);
        return isStored;
    }

    /// <summary>A few are stored in parts, and a few fill more than a command and a page.</summary>
    private Dossier.Event[] DrawAtomicWrite()
    {
        (int count, int bytes) = cluster.Random.Next(24) switch
        {
            0 => (10, 14_000),
            1 => (1, 50_000),
            _ => (cluster.Random.Next(1, 5), 0),
        };
        Dossier.Event[] events = [.. Enumerable.Range(0, count).Select(_ => new Dossier.Event(
            ++dossier.Spent, new(++_numbers, new('n', bytes)), Array.FindAll(dossier.Tags, _ => cluster.Random.Next(3) > 0)))];
        if (cluster.Random.Next(6) == 0)
        {
            int unfit = cluster.Random.Next(count);
            events[unfit] = cluster.OneOf(
                events[unfit] with { Deposit = new(0, Account.Unwritable) }, events[unfit] with { Tags = [new('t', 8001)] });
        }

        return events;
    }
}
