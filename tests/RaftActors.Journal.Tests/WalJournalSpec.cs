using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.TestKit;
using RaftActors.Journal.Wal;

namespace RaftActors.Journal.Tests;

/// <summary>What the journal's actor owes to Akka.Persistence beyond the contract of all journals.</summary>
[Trait("Tier", "Quick")]
public sealed class WalJournalSpec : PluginContractSpec
{
    private readonly IActorRef _journal;

    /// <summary>Starts it in a folder of its own.</summary>
    public WalJournalSpec()
        : this(NewFolder())
    {
    }

    private WalJournalSpec(string folder)
        : base(Plugins.Config(folder), folder) =>
        _journal = Akka.Persistence.Persistence.Instance.Apply(Sys).JournalFor("");

    [Fact]
    public void Answers_must_come_in_the_order_of_the_writes_also_when_one_is_refused()
    {
        TestProbe actor = CreateTestProbe();
        _journal.Tell(Write(actor, 1, 1));
        _journal.Tell(Write(actor, 2, 1));
        _journal.Tell(Write(actor, 3, 2));

        actor.ExpectMsg<WriteMessagesSuccessful>();
        Assert.Equal(1, actor.ExpectMsg<WriteMessageSuccess>().ActorInstanceId);
        Assert.Equal(1, actor.ExpectMsg<WriteMessagesFailed>().WriteCount);
        WriteMessageFailure refused = actor.ExpectMsg<WriteMessageFailure>();
        Assert.Equal(2, refused.ActorInstanceId);
        Assert.Contains("Do two actors have the same persistence id?", refused.Cause.Message, StringComparison.Ordinal);
        actor.ExpectMsg<WriteMessagesSuccessful>();
        Assert.Equal(3, actor.ExpectMsg<WriteMessageSuccess>().ActorInstanceId);
    }

    [Fact]
    public void Messages_that_only_keep_their_place_among_the_events_must_come_back_there()
    {
        TestProbe actor = CreateTestProbe();
        TestProbe sender = CreateTestProbe();
        _journal.Tell(new WriteMessages([Event(1), new Loop("between", sender.Ref), Event(2)], actor.Ref, 1));

        actor.ExpectMsg<WriteMessagesSuccessful>();
        Assert.Equal(1, actor.ExpectMsg<WriteMessageSuccess>().Persistent.SequenceNr);
        Assert.Equal("between", actor.ExpectMsg<LoopMessageSuccess>().Message);
        Assert.Equal(sender.Ref, actor.LastSender);
        Assert.Equal(2, actor.ExpectMsg<WriteMessageSuccess>().Persistent.SequenceNr);
    }

    [Fact]
    public async Task A_journal_that_works_must_be_healthy_and_one_that_cannot_open_say_why()
    {
        TestProbe actor = CreateTestProbe();
        _journal.Tell(Write(actor, 1, 1));
        actor.ExpectMsg<WriteMessagesSuccessful>();
        Assert.Equal(PersistenceHealthStatus.Healthy, (await HealthAsync(Sys)).Status);

        // The same directory again: its lock is taken.
        using ActorSystem second = ActorSystem.Create(
            "second", ConfigurationFactory.ParseString("raft-actors.journal.wal.lock-timeout = 0s, akka.loglevel = OFF, akka.stdout-loglevel = OFF").WithFallback(Plugins.Config(Folder!)));
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(second).JournalFor("");
        journal.Tell(Write(actor, 2, 1));
        actor.ExpectMsg<WriteMessageSuccess>();
        Exception refused = actor.ExpectMsg<WriteMessagesFailed>().Cause;
        Assert.EndsWith("stop that first.", Assert.IsType<JournalInUseException>(refused).Message, StringComparison.Ordinal);
        PersistenceHealthCheckResult health = await HealthAsync(second);
        Assert.Equal((PersistenceHealthStatus.Unhealthy, refused.Message), (health.Status, health.Description));
    }

    [Fact]
    public async Task A_purge_that_arrives_while_the_log_is_being_opened_must_be_answered()
    {
        TestProbe actor = CreateTestProbe();
        _journal.Tell(Write(actor, 1, 1));
        actor.ExpectMsg<WriteMessagesSuccessful>();

        // The second journal waits for the first one's lock. Its health is answered behind the purge, which has then been stashed.
        Config waiting = ConfigurationFactory.ParseString("raft-actors.journal.wal.lock-timeout = 1m, akka.loglevel = OFF");
        using ActorSystem second = ActorSystem.Create("second", waiting.WithFallback(Plugins.Config(Folder!)));
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(second).JournalFor("");
        Task<string> failure = journal.Ask<string>("purge", TimeSpan.FromSeconds(20));
        Assert.NotEqual(PersistenceHealthStatus.Healthy, (await HealthAsync(second)).Status);

        Sys.Stop(_journal);

        Assert.Empty(await failure);
    }

    [Fact]
    public void A_write_that_waits_for_too_long_must_fail_and_a_late_outcome_go_nowhere()
    {
        TestProbe actor = CreateTestProbe();
        WriteAnswers answers = new(_journal);
        WriteAnswers.PendingWrite hanging = answers.Expect(Write(actor, 1, 1));

        answers.FailOverdue(TimeSpan.FromMinutes(10), "folder");
        answers.FailOverdue(TimeSpan.Zero, "folder");
        answers.Succeed(hanging, null);
        answers.Succeed(answers.Expect(Write(actor, 2, 2)), null);

        Assert.Contains("circuit-breaker.call-timeout", actor.ExpectMsg<WriteMessagesFailed>().Cause.Message, StringComparison.Ordinal);
        Assert.IsType<TimeoutException>(actor.ExpectMsg<WriteMessageFailure>().Cause);
        actor.ExpectMsg<WriteMessagesSuccessful>();
        Assert.Equal(2, actor.ExpectMsg<WriteMessageSuccess>().ActorInstanceId);
    }

    private static Task<PersistenceHealthCheckResult> HealthAsync(ActorSystem system) =>
        Akka.Persistence.Persistence.Instance.Apply(system).CheckJournalHealthAsync("raft-actors.journal.wal");

    private static AtomicWrite Event(long number) => new(new Persistent($"e-{number}", number, "p", writerGuid: "w"));

    private static WriteMessages Write(TestProbe actor, int instance, long number) => new([Event(number)], actor.Ref, instance);

    // As DeferAsync of a persistent actor sends it.
    private sealed record Loop(object Payload, IActorRef Sender) : IPersistentEnvelope
    {
        public int Size => 1;
    }
}
