using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Callers that send a command again through any node, long after its answer: with its key, or with its serial number.</summary>
internal sealed class Repetitions(Cluster cluster, Func<long> nextNumber)
{
    // The product keeps a key for an hour.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(55);

    private readonly List<Keyed> _keyed = [];
    private Session? _session;

    /// <summary>Two numbers have keys that differ only in their letter case.</summary>
    public static string KeyOf(long number) => $"{(number % 2 == 0 ? "key" : "KEY")} {number / 2}";

    /// <summary>Only some kinds are the same command in both builds.</summary>
    public static bool IsRepeatable(CommandKind kind) => kind is CommandKind.Plain or CommandKind.Remind or CommandKind.MediumResult;

    public void OnAcknowledged(StreamId stream, string name, CommandKind kind, long number, int place) =>
        _keyed.AddRange(IsRepeatable(kind) ? [new Keyed(stream, name, kind, number, place, cluster.Trace.Elapsed)] : []);

    /// <summary>The first key of each stream must outlast all that has happened since, and so must the last and any other.</summary>
    public Task RepeatOldKeysAsync() => Task.WhenAll(
        from model in cluster.Model.Streams
        let kept = _keyed.FindAll(sent => sent.Name == model.Name && IsKept(sent))
        where kept.Count > 0
        from sent in new[] { kept[0], kept[^1], cluster.OneOf([.. kept]) }.Distinct()
        select Cluster.RetryAsync("a key fails", () => RepeatAsync(sent)));

    /// <summary>One call of the steady load.</summary>
    public Task CallAsync() => cluster.Random.Next(3) switch
    {
        0 when _keyed is [_, ..] && cluster.OneOf([.. _keyed.TakeLast(cluster.OneOf(5, 100))]) is var sent && IsKept(sent) =>
            cluster.Random.Next(3) == 0 ? MisuseAsync(sent) : RepeatAsync(sent),
        _ => CallInSessionAsync(),
    };

    /// <summary>Sends a command with this key through any node, and returns its place. Null if the tenant is gone.</summary>
    public Task<int?> ProposeAsync(StreamId id, string name, CommandKind kind, long number, string key) =>
        cluster.AnyNode().CallAsync<int?>(async client => await client.FindAsync(name) is { } stream && stream.Id == id
            ? await stream.ProposeAsync(kind, number, key, inSession: false)
            : null);

    private bool IsKept(Keyed sent) => cluster.Model.Demands(sent.Stream, sent.Number) && cluster.Trace.Elapsed - sent.At < MaxAge;

    private async Task RepeatAsync(Keyed sent)
    {
        int? place = await ProposeAsync(sent.Stream, sent.Name, sent.Kind, sent.Number, KeyOf(sent.Number));
        ThrowUnless(place is null || place == sent.Place, "applied twice", () => $"{sent} has now got {place}");
    }

    /// <summary>The model does not know the other command, and so permits it nowhere.</summary>
    private async Task MisuseAsync(Keyed sent)
    {
        try
        {
            int? place = await ProposeAsync(sent.Stream, sent.Name, sent.Kind, nextNumber(), KeyOf(sent.Number));
            ThrowUnless(place is null, "false answer", () => $"another command with the key of {sent} has got {place}");
        }
        catch (ProposalFailedException e) when (e.Answer is ProposalRefused { Code: RefusalCode.IdempotencyKeyReused })
        {
            cluster.Trace.Note($"    the key of {sent.Number} is refused for another command");
        }
    }

    private async Task CallInSessionAsync()
    {
        (TimeSpan began, StreamModel model) = (cluster.Trace.Elapsed, cluster.Model.Orders);
        Session session = _session = _session?.History == cluster.History
            ? _session
            : new Session(cluster.History, await cluster.AnyNode().CallAsync(client => client.OpenSessionAsync())) { UsedAt = began };
        if (session.Numbers is [] || cluster.Random.Next(2) == 0)
        {
            session.Numbers.Add(nextNumber());
            model.Begin(session.Numbers[^1], setsTimer: true);
        }

        int serial = Math.Max(1, session.Numbers.Count - cluster.OneOf(0, 0, 0, 1, 3, 7, 8, 30));
        long number = session.Numbers[serial - 1];
        try
        {
            SessionSerial own = new(session.Grant.SessionId, (ulong)serial);
            int place = await cluster.AnyNode().CallAsync(client => client.ProposeAsync(own, number));
            ThrowUnless(cluster.Bookings.MayBeTold(number, place), "false answer", () => $"{number} is told {place} in {own}");
            model.Acknowledge(number, place);
            session.UsedAt = began;
        }
        catch (ProposalFailedException e) when (e.Answer is ProposalRefused { Code: RefusalCode.SessionExpired })
        {
            TimeSpan unused = cluster.Trace.Elapsed - session.UsedAt;
            ThrowUnless(unused >= session.Grant.Timeout, "a session expires early", () => $"after {unused.TotalSeconds} s: {e.Message}");
            _session = null;
        }
    }

    private sealed record Keyed(StreamId Stream, string Name, CommandKind Kind, long Number, int Place, TimeSpan At);

    private sealed record Session(int History, SessionGrant Grant)
    {
        /// <summary>The commands, by their serial numbers from 1.</summary>
        public List<long> Numbers { get; } = [];

        /// <summary>When its latest acknowledged call began.</summary>
        public TimeSpan UsedAt { get; set; }
    }
}
