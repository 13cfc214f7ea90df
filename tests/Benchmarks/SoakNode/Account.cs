using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace SoakNode;

/// <summary>A persistent actor's pages. With each that it drops, it saves a snapshot, and deletes old events and snapshots.</summary>
public sealed class Account : ReceivePersistentActor
{
    public const string Tag = "appended";

    private Dictionary<long, Page> _pages = [];

    public Account(string name)
    {
        PersistenceId = name;
        Context.SetReceiveTimeout(TimeSpan.FromSeconds(15));
        Recover<SnapshotOffer>(offer => _pages = new(((State)offer.Snapshot).Pages));
        Recover<Appended>(Apply);
        Recover<Drop>(drop => _pages.Remove(drop.Page));

        Command<Append>(append => Persist(new Tagged(new Appended(append, NumbersOf(append.Page).Length + 1), [Tag]), tagged =>
        {
            Apply((Appended)tagged.Payload);
            Sender.Tell(NumbersOf(append.Page).Length);
        }));
        Command<Drop>(drop => Persist(drop, _ =>
        {
            Sender.Tell(NumbersOf(drop.Page).Length);
            _pages.Remove(drop.Page);
            SaveSnapshot(new State(new(_pages)));
        }));
        Command<Read>(read =>
        {
            Sender.Tell(NumbersOf(read.Page));
            Context.Stop(Self);
        });
        Command<SaveSnapshotSuccess>(saved =>
        {
            DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1));

            // Live queries may still need the events of the other pages.
            DeleteMessages(_pages.Values.Select(page => page.FirstSequenceNr - 1).Append(saved.Metadata.SequenceNr).Min());
        });
        Command<DeleteSnapshotsSuccess>(_ => { });
        Command<DeleteMessagesSuccess>(_ => { });
        Command<ReceiveTimeout>(_ => Context.Stop(Self));
    }

    public override string PersistenceId { get; }

    // The caller then tries again at once, and does not wait for its timeout.
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(new AskTimeoutException(cause.Message)));

    private long[] NumbersOf(long page) => _pages.GetValueOrDefault(page)?.Numbers ?? [];

    private void Apply(Appended appended)
    {
        (long id, long number, byte[] text, _) = appended.Command;
        Page page = _pages.GetValueOrDefault(id) ?? new Page(LastSequenceNr, []);
        _pages[id] = page with { Numbers = [.. page.Numbers, Append.Checked(number, text)] };
    }

    public sealed record Appended(Append Command, int Place);

    public sealed record Page(long FirstSequenceNr, long[] Numbers);

    public sealed record State(Dictionary<long, Page> Pages);
}
