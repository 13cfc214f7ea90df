using System.Collections.Immutable;
using Akka.Actor;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;
using RaftActors.Tests.Api.Streams;

namespace RaftActors.Tests.Values;

/// <summary>What cannot arrive unchanged is refused, and bytes create nothing but the application's data.</summary>
[Trait("Tier", "Quick")]
public sealed class RefusedValuesSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private interface IJob;

    [Theory]
    [InlineData(typeof(Box<Func<int>>), "Box<Func<Int32>>.Value")]
    [InlineData(typeof(Box<List<Cell<Stream>>>), ".Value.Value cannot be stored: Stream")]
    [InlineData(typeof(Box<Random>), "put random values into the command")]
    [InlineData(typeof(Box<CancellationToken?>), "CancellationToken")]
    [InlineData(typeof(Box<nint>), "IntPtr")]
    [InlineData(typeof(Box<Dictionary<int, int>.KeyCollection>), "would arrive as List<Int32>")]
    [InlineData(typeof(ILookup<int, int>), "use a list or a dictionary")]
    [InlineData(typeof(IJob), "Run.Work")]
    [InlineData(typeof(CachedHash), "_hashCode")]
    public void Type_must_be_refused_with_the_member_and_the_way_out(Type type, string expected) =>
        Assert.Contains("[NonSerialized]", Refused(() => codecs.Objects.Values.Check([type], mayBeOld: false), expected).Message);

    [Fact]
    public void Value_must_be_refused_where_its_type_shows_nothing()
    {
        Refused(() => codecs.Encode(new Box<object>(new Cell<object>(new MemoryStream()))), "Box<Object>.Value.Value");
        Refused(() => codecs.Encode(new SortedSet<int>(Comparer<int>.Create((a, b) => b - a))), "a class of your own");
        Refused(() => codecs.Encode<object>("ab".ToLookup(c => c)), "not a supported collection");
        Refused(() => codecs.Encode<object>(new { A = 1 }), "declare a record");
        Refused(() => codecs.Encode<object>(new Xunit.Sdk.ExecutionTimer()), "not one of the application's own types");
        Refused(() => codecs.Encode<object>(new WithKeys(new Dictionary<int, int>().Keys)), "WithKeys.Keys");
        List<object> inner = [];
        ImmutableList<object> cycle = [inner];
        inner.Add(cycle);
        Refused(() => codecs.Encode(cycle), "immutable collection that contains it");
        Assert.Equal(1, codecs.Decode<int>(codecs.Encode(1)));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void Limits_must_hold_for_writing_and_reading()
    {
        static object Chain(int depth) => Enumerable.Range(1, depth - 1).Aggregate((object)1, (inner, _) => new Box<object>(inner));
        Assert.Equal(Chain(256), codecs.Decode<object>(codecs.Encode(Chain(256))));
        Refused(() => codecs.Encode(Chain(100_000)), "deeper than 256 levels");
        Refused(() => codecs.Encode(Enumerable.Repeat(new string('x', 1 << 20), 10_000).ToArray()), "128 MiB");
        Refused(() => codecs.Encode(Enumerable.Repeat("x", int.MaxValue)), "10 million");

        string deep = "List[Object] " + string.Concat(Enumerable.Repeat("""[{"$type":"List[Object]","$value":""", 100_000));
        Assert.Contains("256 levels", Assert.Throws<InvalidDataException>(() => codecs.Decode<object>(Codecs.Stored(deep))).Message);
    }

    [Theory]
    [InlineData("System.IO.FileInfo@System.Private.CoreLib {}")]
    [InlineData("System.IO/FileInfo {}")]
    [InlineData("Akka.Actor/Props {}")]
    [InlineData("RaftActors/StreamDefinition {}")]
    [InlineData("List[System.IO/FileInfo] []")]
    [InlineData("""List[Object] [{"$type":"Xunit.Sdk/ExecutionTimer@xunit.core","$value":{}}]""")]
    public void Bytes_must_not_create_types_outside_the_application(string text) =>
        Assert.Throws<NewerVersionNeededException>(() => codecs.Decode<object>(Codecs.Stored(text)));

    [Fact]
    public void Bytes_must_not_create_types_outside_the_declaration()
    {
        Assert.Throws<NewerVersionNeededException>(() => codecs.Decode<IAccountCommand>(codecs.Encode(new Hall())));
        Assert.Throws<InvalidDataException>(() => codecs.Decode<object>([4, .. codecs.Released(new Hall())[1..]]));
        Assert.Throws<InvalidDataException>(() => codecs.Decode<object>(Codecs.Stored("""Int32[,] {"#lengths":[9999,9999],"#list":[]}""")));
    }

    [Fact]
    public void Damaged_bytes_must_fail_in_a_defined_way()
    {
        Hall hall = new() { Seats = { ["a"] = 1 } };
        byte[] whole = codecs.Encode<object>(new List<object> { hall, hall, new int[1, 1], Tint.Red, (1, 2.5) });
        MachineCodec codec = codecs.For<object>();
        for (int seed = 0; seed < 1000; seed++)
        {
            Random random = new(seed);
            byte[] bytes = whole[..(seed % 4 == 0 ? random.Next(2, whole.Length) : whole.Length)];
            bytes[random.Next(1, bytes.Length)] = seed % 3 == 0 ? (byte)random.Next(256) : whole[random.Next(whole.Length)];
            Exception? failure = Record.Exception(() => codec.DecodeCommand(bytes));
            Assert.True(failure is null or InvalidDataException or NewerVersionNeededException, $"seed {seed}: {failure}");
            Assert.DoesNotContain(ObjectCodec.Describe(bytes), char.IsControl);
        }
    }

    [Fact]
    public void Result_that_cannot_be_returned_must_say_that_the_command_was_applied()
    {
        byte[] reply = codecs.For<object>().EncodeResult(new MemoryStream());
        Assert.True(Refused(() => codecs.Objects.DecodeReply<object>(reply), "was applied").IsApplied);
        Assert.True(Refused(() => codecs.Objects.DecodeReply<Guid>(codecs.Encode(1)), "Expected Guid, found Int32").IsApplied);
    }

    [Fact]
    public async Task Bound_serializer_must_win_and_its_snapshots_must_be_compared()
    {
        using ActorSystem system = ActorSystem.Create("bound", $$"""
            akka.actor.serializers.orders = "{{typeof(FirstOrderSerializer).AssemblyQualifiedName}}"
            akka.actor.serialization-bindings {
              "{{typeof(Order).AssemblyQualifiedName}}" = orders
              "{{typeof(Reflected).AssemblyQualifiedName}}" = json
            }
            """);
        ObjectCodec objects = new((ExtendedActorSystem)system);
        MachineCodec codec = new(objects, typeof(Warehouse), typeof(Order), typeof(Reflected));

        byte[] command = objects.EncodeCommand(new Order("nails", 1), codec.Command);
        Assert.Equal("042923000005006F726465726E61696C73", Convert.ToHexString(command));
        Assert.Equal(new Order("nails", 1), codec.DecodeCommand((byte[])[1, .. command[1..]]));
        Assert.Equal(typeof(int), objects.DecodeReply<Reflected>(codec.EncodeResult(new Reflected(typeof(int)))).Kind);
        Assert.Equal(new Order("nails", 1), codec.DecodeState(codec.EncodeState(new Order("nails", 1))));
        Refused(() => codec.EncodeState(new Order("nails", 2)), "\"Pieces\":2");
        await system.Terminate();
    }

    private static RaftSerializationException Refused(Action action, string expected)
    {
        RaftSerializationException refusal = Assert.Throws<RaftSerializationException>(action);
        Assert.True(refusal.Message.Contains(expected), refusal.Message);
        return refusal;
    }

    private sealed record WithKeys(Dictionary<int, int>.KeyCollection Keys);

    private sealed record Run(Action Work) : IJob;

    private sealed record Reflected(Type Kind);

    private sealed class CachedHash(string text)
    {
        private readonly int _hashCode = text.GetHashCode();

        public override int GetHashCode() => _hashCode;
    }
}
