using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;

namespace RaftActors.Tests.AkkaAssumptions;

/// <summary>
/// What the log relies on in Akka.Persistence and what its documentation does not promise: writes that wait together are written together, in order, and one that is rejected
/// concerns no other.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class AsynchronousPersistSpec : Akka.TestKit.Xunit2.TestKit
{
    private readonly IActorRef _writer;

    public AsynchronousPersistSpec()
        : base(ConfigurationFactory.ParseString(
            $$"""
            akka.persistence.journal.plugin = gated
            gated { class = "{{typeof(GatedJournal).AssemblyQualifiedName}}", plugin-dispatcher = akka.actor.default-dispatcher }
            akka.test.single-expect-default = 30s
            """))
    {
        _writer = Sys.ActorOf(Props.Create(() => new Writer(TestActor)));
        ExpectMsg("ready");
    }

    [Fact]
    public async Task Writes_that_wait_for_another_must_be_one_write_and_answered_in_order()
    {
        _writer.Tell(new[] { "1", "2" });
        HeldWrite first = await GatedJournal.NextAsync();
        Assert.Equal([2], first.Sizes);
        _writer.Tell(new[] { "3" });
        _writer.Tell(new[] { "4", "5" });
        _writer.Tell("fence");
        ExpectMsg("fence");
        Assert.False(GatedJournal.HasWrite);

        first.Passes.SetResult();
        HeldWrite second = await GatedJournal.NextAsync();
        Assert.Equal([1, 2], second.Sizes);
        second.Passes.SetResult();

        Assert.Equal(["1", "2", "3", "4", "5"], ReceiveN(5));
    }

    [Fact]
    public async Task Rejected_write_must_be_reported_and_concern_no_other()
    {
        _writer.Tell(new[] { "0" });
        HeldWrite first = await GatedJournal.NextAsync();
        _writer.Tell(new[] { "1" });
        _writer.Tell(new[] { "bad", "2" });
        _writer.Tell(new[] { "3" });
        _writer.Tell("fence");
        ExpectMsg("fence");
        first.Passes.SetResult();
        (await GatedJournal.NextAsync()).Passes.SetResult();

        Assert.Equal(["0", "1", "rejected bad", "rejected 2", "3"], ReceiveN(5));
    }

    private sealed class Writer : UntypedPersistentActor
    {
        private readonly IActorRef _reports;

        public Writer(IActorRef reports) => _reports = reports;

        public override string PersistenceId { get; } = $"writer-{Guid.NewGuid():N}";

        protected override void OnCommand(object message)
        {
            if (message is string[] events)
            {
                PersistAllAsync(events, e => _reports.Tell(e));
            }
            else
            {
                _reports.Tell(message);
            }
        }

        protected override void OnRecover(object message)
        {
            if (message is RecoveryCompleted)
            {
                _reports.Tell("ready");
            }
        }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _reports.Tell($"rejected {@event}");
    }
}
