using System.Text;
using Akka.Actor;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>The format of release 0.2.0, in which its entries, snapshots and results are stored.</summary>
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
    public void Exact_form_that_later_releases_have_attached_must_be_preferred()
    {
        SortedDictionary<string, int> stock = new(StringComparer.Ordinal) { ["a"] = 1, ["B"] = 2 };
        MachineCodec codec = codecs.For<object>();
        byte[] snapshot = Attached(stock, codec.EncodeState(stock));
        Stack<int> result = new([1, 2]);

        Assert.Same(StringComparer.Ordinal, ((SortedDictionary<string, int>)codec.DecodeState(snapshot)).Comparer);
        Assert.Equal(result, codecs.Objects.DecodeReply<object>(Attached(result, codec.EncodeResult(result))));
        Assert.Equal(Tint.Green, codecs.Objects.DecodeReply<object>(Attached(Tint.Green, codec.EncodeResult(Tint.Green))));

        byte[] Attached(object value, byte[] exact) =>
            [.. codecs.Released(value), .. Encoding.ASCII.GetBytes($" /*{Convert.ToBase64String(exact)}*/")];
    }

    [Fact]
    public void Stored_result_must_be_readable()
    {
        Assert.Equal("a */", codecs.Objects.DecodeReply<object>(codecs.Released("a */")));
        Assert.Equal(new Box<long>(1), codecs.Objects.DecodeReply<object>(codecs.Released(new Box<long>(1))));
        Assert.Equal(TimeSpan.FromDays(2), codecs.Objects.DecodeReply<TimeSpan>(codecs.Released(TimeSpan.FromDays(2))));
    }

    private object ReadAsReleased(byte[] bytes) => new AkkaFormat(codecs.Actors).DecodeAsReleased(bytes)!;

    private T OldSnapshot<T>(T state)
        where T : notnull => (T)codecs.For<T>().DecodeState(codecs.Released(state));
}
