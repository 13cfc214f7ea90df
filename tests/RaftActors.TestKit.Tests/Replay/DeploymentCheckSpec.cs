using System.Text.RegularExpressions;
using RaftActors.TestKit.Replay;

namespace RaftActors.TestKit.Tests.Replay;

/// <summary>The check finds what a deployment would refuse or lose. An earlier build is this one's record, with lines changed.</summary>
[Trait("Tier", "Quick")]
public sealed class DeploymentCheckSpec : IDisposable
{
    private const string Scope = "RaftActors.TestKit.Tests.Replay.DeploymentCheckSpec.";

    private readonly string _samples = Directory.CreateTempSubdirectory("raft-samples-").FullName;

    private enum Speed { Slow, Fast, [AddedLater] Overnight }

    private enum Outcome { Taken, Queued }

    private interface IOrder;

    private interface IPayment;

    private string First => Path.Combine(_samples, "types-1.txt");

    public void Dispose() => Directory.Delete(_samples, recursive: true);

    [Theory]
    [InlineData("    Coupon .*\n", "", "Place.Coupon is new. A command that fills it is refused", "Put [AddedLater] on Place.Coupon")]
    [InlineData("    Weight .*\n", "", "Parcel.Weight is new. A command that fills it is refused", "on Parcel.Weight")]
    [InlineData("    Fast\n", "", "Speed.Fast is new. A command that holds it is refused", "on Speed.Fast")]
    [InlineData("type \\S*Spec.Card .*\n.*\n", "", "Card is new. A command that is or holds one is refused", "on Card")]
    [InlineData("type \\S*Spec.Expire .*\n", "", "Expire is new. A command that is or holds one is refused", "on Expire")]
    [InlineData("Weight Int64", "Weight Int32", "Parcel.Weight has another type", "on Parcel.Weight")]
    [InlineData("    Region .*\n", "", "Find.Region is new. A query that fills it fails", "on Find.Region")]
    [InlineData("    Queued\n", "", "Outcome.Queued is new. A result or answer that holds it cannot be read", "on Outcome.Queued")]
    [InlineData("event .*Spec.Placed.*\n.*\n", "", "Placed is new. It is an event", "[RequiresVersion(1)]")]
    [InlineData("(?<=Spec.Placed.*\n)    Number .*\n", "", "Placed.Number is new. It is part of an event", "on Placed.Number")]
    [InlineData("    Largest .*\n", "", "Book.Largest is new. It is part of the state", "StateMachineVersion => 1")]
    [InlineData("    Coupon ", "    Voucher ", "Place.Voucher is gone", "[RemovedMember(\"Voucher\")]")]
    [InlineData("    Fast\n", "    Fast\n    Air\n", "Speed.Air is gone", "[FormerName(\"Air\")]")]
    [InlineData("\\z", "type Shop.Cancel : " + Scope + "IOrder\n", "Cancel is gone", "[FormerName(\"Cancel\")]")]
    [InlineData("\\z", "event Shop.Lost\n", "The event Lost is gone", "[FormerName(\"Lost\")]")]
    public async Task Change_must_be_named_with_its_effect_and_its_cure(string lines, string earlier, string effect, string cure)
    {
        await RecordEarlierAsync(lines, earlier);

        string message = (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync())).Message;

        Assert.True(message.Contains(effect) && message.Contains(cure) && message.Contains("types-1.txt"), message);
        Assert.Single(Directory.GetFiles(_samples, "*.txt"));
    }

    [Theory]
    [InlineData("    By .*\n", "", 0, "Place.By is left out of commands")]
    [InlineData("    Overnight\n", "", 0, "Speed.Overnight is new")]
    [InlineData("type .*Refund .*\n", "", 0, "Refund is new")]
    [InlineData("    Largest .*\n", "", 1, "Book.Largest is new")]
    [InlineData("state .*\n", "", 0, "Snapshots are deferred")]
    [InlineData("    Position .*\n", "", 0, "version 0")]
    [InlineData("    Payment ", "    Paid ", 0, "version 0")]
    public async Task Declared_or_harmless_change_must_pass_and_be_recorded_once(string lines, string earlier, int version, string note)
    {
        await RecordEarlierAsync(lines, earlier);

        await CheckAsync(version);
        await CheckAsync(version);

        Assert.Equal(2, Directory.GetFiles(_samples, "*.txt").Length);
        Assert.Contains(note, await File.ReadAllTextAsync(Path.Combine(_samples, "types-2.txt")));
    }

    [Fact]
    public async Task Record_of_a_later_build_must_not_hide_a_change_from_an_earlier_one()
    {
        await CheckAsync();
        File.Copy(First, Path.Combine(_samples, "types-2.txt"));
        await RecordEarlierAsync("    Coupon .*\n", "");

        Assert.Contains("(compared with types-1.txt)", (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync())).Message);
    }

    [Theory]
    [InlineData("version 0", "<<<<<<< HEAD", "merge conflict")]
    [InlineData("version 0", "", "no version")]
    [InlineData("type \\S*Spec.IOrder\n", "", "IOrder")]
    public async Task Damaged_record_must_fail_the_check(string lines, string instead, string reason)
    {
        await RecordEarlierAsync(lines, instead);

        StateMachineCheckException failure = await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync());

        Assert.Matches($"types-1.txt cannot be read.*{reason}", failure.Message);
    }

    [Fact]
    public async Task Known_event_that_an_old_command_now_emits_or_lacks_must_be_found()
    {
        await CheckAsync();

        Assert.Contains("It emits 2 events, not 1", (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync(0, 2))).Message);
        Assert.Contains("It emits 0 events, not 1", (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync(0, 0))).Message);
    }

    [Fact]
    public void File_of_the_first_release_must_be_read_and_written()
    {
        const string Text = """
            version 3
            state Dictionary<String?,Shop.Box`1<Int32>?>?

            type .Plain
                Slow

            type Shop.Box`1
                Items [!0]?

            event Shop.Sold : Shop.Box`1
                Speed .Plain?

            """;

        RecordedTypes read = RecordedTypes.Parse(["# A remark", "future 1", .. Text.Replace("\n", "\r\n").Split('\n')]);

        Assert.Equal(Text, read.Format());
        Assert.Equal(("Dictionary<String?,#1<Int32>?>?", "#0?"), (read.Schema.State, read.Schema.Entries[2].Members[0].Type));
    }

    private async Task RecordEarlierAsync(string lines, string instead)
    {
        await CheckAsync();
        string text = await File.ReadAllTextAsync(First), changed = Regex.Replace(text, lines, instead);
        Assert.NotEqual(text, changed);
        await File.WriteAllTextAsync(First, changed);
    }

    private Task CheckAsync(int version = 0, int events = 1) => StateMachineCheck.RunStrictAsync(
        () => new Desk(version, events), [new Place([new(1, Speed.Slow)], new Card("1"))], samples: _samples);

    private sealed record Parcel(long Weight, Speed Speed);

    private sealed record Cash : IPayment;

    private sealed record Card(string Digits) : IPayment;

    private sealed record Place(List<Parcel> Parcels, [FormerName("Paid")] IPayment Payment, string? Coupon = null)
        : IOrder, ICommand<Ticket>
    {
        [AddedLater]
        public string? By { get; init; }
    }

    private sealed record Expire : IOrder;

    [RequiresVersion(1)]
    private sealed record Refund : IOrder;

    private sealed record Ticket(Outcome Outcome, int Position);

    private sealed record Find(string? Region) : IQuery<int>;

    private sealed record Placed(int Number) : IRaftEvent;

    private sealed record Book(int Orders, int Largest);

    private sealed class Desk(int version, int events)
        : IStateMachine<IOrder>, ITimedApply<Place, Ticket>, IApply<Expire>, IApply<Refund>, IAnswer<Find, int>, ISnapshotOf<Book>
    {
        private Book _book = new(0, 0);

        public int StateMachineVersion => version;

        public Ticket Apply(Place command, IApplyContext context)
        {
            _book = _book with { Orders = _book.Orders + 1 };
            Array.ForEach(new int[events], _ => context.Emit(new Placed(_book.Orders)));
            return new(Outcome.Taken, _book.Orders);
        }

        public void Apply(Expire command) => _book = new(0, 0);

        public void Apply(Refund command) => _book = new(0, 0);

        public int Answer(Find query) => _book.Orders;

        public Book Save() => _book;

        public void Load(Book state) => _book = state;
    }
}
