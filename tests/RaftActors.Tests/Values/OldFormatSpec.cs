using Akka.Actor;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>The format of release 0.2.0: its data, its clients, and its nodes during an upgrade.</summary>
[Trait("Tier", "Quick")]
public sealed class OldFormatSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Old_entries_must_decode_as_they_did()
    {
        Assert.True(codecs.Decode<Initialized>(codecs.Released(new Initialized { Active = false })).Active);
        Assert.Empty(codecs.Decode<Hall>(codecs.Released(new Hall { Seats = { ["a"] = 1 } })).Seats);
        Box<IActorRef> actor = new(codecs.Actors.ActorOf(Akka.TestKit.TestActors.BlackHoleActor.Props));
        Assert.Equal(actor, codecs.Decode<Box<IActorRef>>(codecs.Released(actor)));

        int compared = 0;
        for (int seed = 0; seed < 150; seed++)
        {
            object value = new RandomValues(new Random(seed)).Next(seed % 4).DynamicInvoke() ?? "none";
            string? then = null;
            if (Record.Exception(() => then = RandomValues.Show(ReadAsReleased(codecs.Released(value)))) is null)
            {
                Assert.Equal((seed, then), (seed, RandomValues.Show(codecs.Decode<object>(codecs.Released(value)))));
                compared++;
            }
        }

        Assert.InRange(compared, 75, 150);
    }

    [Fact]
    public void Old_entries_that_stopped_every_member_must_be_readable()
    {
        Assert.Equal(["a", "b"], codecs.Decode<AddSeats>(codecs.Released(new AddSeats(["a", "b"]))).Seats);
        Assert.Equal(new TwoConstructors(1, 2), codecs.Decode<TwoConstructors>(codecs.Released(new TwoConstructors(1, 2))));
        Assert.Equal(Tint.Green, codecs.Decode<Tint>(codecs.Released(Tint.Green)));
    }

    [Theory]
    [InlineData("$type")]
    [InlineData("$ref")]
    [InlineData("$id")]
    [InlineData("$values")]
    [InlineData("$")]
    public void Old_snapshot_must_keep_keys_that_look_like_metadata(string key)
    {
        SortedDictionary<string, int> stock = new(StringComparer.Ordinal) { [key] = 1, ["nails"] = 2 };
        Assert.Equal(stock, OldSnapshot(stock));
        Assert.Equal("x", OldSnapshot(new Box<Dictionary<string, string>>(new() { [key] = "x" })).Value[key]);
    }

    [Fact]
    public void Snapshots_must_keep_keys_that_the_culture_takes_for_equal()
    {
        SortedDictionary<string, int> stock = new(StringComparer.Ordinal) { ["caf\u00e9"] = 10, ["cafe\u0301"] = 3 };
        Assert.Single((SortedDictionary<string, int>)ReadAsReleased(codecs.Released(stock)));
        Assert.All(codecs.Copies(stock).Append(OldSnapshot(stock)), copy => Assert.Equal([3, 10], copy.Values));
        Assert.Throws<RaftSerializationException>(() => codecs.For<object>().EncodeState(stock, exact: false));
    }

    [Fact]
    public void Old_snapshot_must_give_up_what_the_old_reader_lost()
    {
        Assert.Equal(1, OldSnapshot(new Hall { Seats = { ["a"] = 1 } }).Seats["A"]);
        Assert.Equal(2, OldSnapshot(new Stack<int>([1, 2])).Peek());
        Assert.Equal(["a", "b"], OldSnapshot(new SortedSet<string> { "b", "a" }));
        Assert.Empty(OldSnapshot(new SortedDictionary<string, int>()));
        Identified identified = new();
        Assert.Equal(identified.Id, OldSnapshot(identified).Id);
    }

    [Fact]
    public void What_the_old_format_would_change_must_be_refused_while_it_is_written()
    {
        MachineCodec codec = codecs.For<object>();
        object[] changed =
        [
            new Initialized { Active = false }, new Identified(), new TwoConstructors(1, 2), Tint.Green, new Stack<int>([1, 2]),
            new Box<DateTime>(DateTime.Now), new Hidden<int>(1), new Dictionary<string, int> { ["$type"] = 1 },
            new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase), new Box<ReadOnlyMemory<byte>>(new byte[1]), new LogIndex(1),
        ];
        foreach (object value in changed)
        {
            Assert.Contains(
                "upgraded", Assert.Throws<RaftSerializationException>(() => codec.Finalized.ToLegacy(codecs.Encode(value))).Message);
            Assert.Throws<RaftSerializationException>(() => codec.EncodeState(value, exact: false));
        }

        Assert.Equal(["a"], ((AddSeats)ReadAsReleased(codec.Finalized.ToLegacy(codecs.Encode(new AddSeats(["a"]))).ToArray())).Seats);
        Box<List<decimal>> plain = new([1.5m]);
        Assert.Equal(codecs.Actors.Serialization.Serialize(plain), codec.Finalized.ToLegacy(codecs.Encode(plain)).ToArray()[7..]);
    }

    [Fact]
    public void Snapshot_of_the_template_must_be_readable_by_both_releases_during_an_upgrade()
    {
        SortedDictionary<string, int> stock = new(StringComparer.Ordinal) { ["a"] = 1, ["B"] = 2 };
        byte[] snapshot = codecs.For<object>().EncodeState(stock, exact: false);
        Assert.Equal(stock, (SortedDictionary<string, int>)ReadAsReleased(snapshot));
        Assert.Same(StringComparer.Ordinal, ((SortedDictionary<string, int>)codecs.For<object>().DecodeState(snapshot)).Comparer);
    }

    [Fact]
    public void Reply_to_an_old_request_must_be_as_before_for_old_clients_and_exact_for_new_ones()
    {
        foreach (object result in (object[])[1, "a */", Guid.NewGuid(), Tint.Green, 5UL, new Stack<int>([1, 2]), new Box<long>(1)])
        {
            byte[] reply = codecs.For<object>().EncodeResult(result, codecs.Released(new Box<int>(1)));
            Assert.Equal(ReadAsReleased(codecs.Released(result)), ReadAsReleased(reply));
            Assert.Equal(result, codecs.Objects.DecodeReply<object>(reply));
        }

        Assert.Equal(TimeSpan.FromDays(2), codecs.Objects.DecodeReply<TimeSpan>(codecs.Released(TimeSpan.FromDays(2))));
    }

    private object ReadAsReleased(byte[] bytes) => new AkkaFormat(codecs.Actors).DecodeAsReleased(bytes)!;

    private T OldSnapshot<T>(T state)
        where T : notnull => (T)codecs.For<T>().DecodeState(codecs.Released(state));
}
