using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors.Persistence;

namespace Bank;

/// <summary>A projection of all accounts. Queries do not return deleted events, so it tells the accounts what they may delete.</summary>
public sealed class Ledger : ReceivePersistentActor
{
    private const string Tag = "deposit";
    private const int ArchiveEvery = 50;

    private Dictionary<string, Statement> _statements = [];
    private long _offset;

    public Ledger(IActorRef accounts)
    {
        Recover<Checkpoint>(checkpoint => (_offset, _statements) = (checkpoint.Offset, new(checkpoint.Statements)));
        Recover<RecoveryCompleted>(_ => Context.System
            .ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
            .EventsByTag(Tag, Offset.Sequence(_offset))
            .RunWith(Sink.ActorRefWithAck<EventEnvelope>(Self, Signal.Start, Signal.Next, Signal.End), Context.Materializer()));

        Command<Signal>(signal => signal == Signal.Start, _ => Sender.Tell(Signal.Next));
        Command<EventEnvelope>(envelope =>
        {
            (string account, int amount) = (Deposited)envelope.Event;
            _statements[account] = _statements.GetValueOrDefault(account, new()).Add(amount);
            _offset = ((Sequence)envelope.Offset).Value;
            Sender.Tell(Signal.Next);
            if (envelope.SequenceNr % ArchiveEvery == 0)
            {
                Persist(new Checkpoint(_offset, new(_statements)), _ =>
                {
                    DeleteMessages(LastSequenceNr - 1);
                    accounts.Tell(new Archive(account, envelope.SequenceNr));
                });
            }
        });
        Command<DeleteMessagesSuccess>(_ => { });
        Command<GetLedger>(_ => Sender.Tell(new Dictionary<string, Statement>(_statements)));

        // Its supervisor starts it again, and it continues after the last checkpoint.
        Command<Status.Failure>(_ => Context.Stop(Self));
    }

    private enum Signal
    {
        Start,
        Next,
        End,
    }

    public override string PersistenceId => "ledger";

    public sealed record Checkpoint(long Offset, Dictionary<string, Statement> Statements);

    public sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, [Tag]);
    }
}
