using System.Text;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>What a new build writes while the schema of an old one is finalized.</summary>
[Trait("Tier", "Quick")]
public sealed class FinalizedFormSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private const string Frozen = "010700000000000000000323303F01010453686F700203506179000100010306416D6F756E740405496E743332";

    [Fact]
    public void Schema_must_keep_its_format()
    {
        Schema schema = new(7, "#0?", [new("Shop", "Pay", 0, [0], [("Amount", "Int32")])]);

        Assert.Equal(Frozen, Convert.ToHexString(schema.Encode().AsSpan()));
        Assert.Equal(Frozen, Convert.ToHexString(Schema.Decode([.. Convert.FromHexString(Frozen + "FF")])!.Encode().AsSpan()));
        Assert.All(Enumerable.Range(0, Frozen.Length / 2), n => Assert.Null(Schema.Decode([.. Convert.FromHexString(Frozen)[..n]])));
    }

    [Fact]
    public void Finalized_build_must_need_no_form()
    {
        BuildSchema first = new(typeof(New), [typeof(New.IOrder), typeof(int)], null);

        Assert.Null(first.FormUnder(new BuildSchema(typeof(New), [typeof(int), typeof(New.IOrder)], null).Bytes));
    }

    [Fact]
    public void Nested_generic_and_widened_values_must_reach_the_old_build_unchanged()
    {
        New.Order order = new([new("a", 2)], new New.Parcel(3), [4], 5);

        Old.Order read = (Old.Order)ReadByOld(order);

        Assert.Equal([new Old.Line("a", 2)], read.Lines);
        Assert.Equal((new Old.Box(3), 4, 5), (read.Wrapping, read.Sizes.Single(), read.Floor));
        Assert.Equal(new Old.Set<int>(6), ReadByOld(new New.Set<int>(6)));
        Assert.Equal(new Old.Cart.Clear(), ReadByOld(new New.Cart.Clear()));
    }

    [Fact]
    public void What_the_old_build_lacks_must_be_named()
    {
        New.Order order = new([], null, [], 1);

        AssertRefused(order with { Wrapping = new New.Bag() }, "the type Bag");
        AssertRefused(order with { Lines = [new("a", long.MaxValue)] }, "Item.Count with a type");
        AssertRefused(order with { Sizes = [long.MaxValue] }, "Order.Sizes with a type");
        AssertRefused(order with { Floor = null }, "Order.Floor with a type");
        AssertRefused(new New.Set<int>(1, Force: true), "Set<Int32>.Force");
        AssertRefused(new New.Wishes.Clear(), "the type Clear");
        AssertRefused(new New.Parcel(1), "Parcel as a IOrder");
    }

    [Fact]
    public void Removed_member_must_stay_in_a_command_of_the_old_build_and_keep_a_state_from_being_saved()
    {
        MachineCodec codec = Deployed();

        Assert.Null(codec.Finalized.Rewrite(codecs.Encode<Old.IOrder>(new Old.Call("1", Fax: "2")), codec.Finalized.Form));
        Assert.Equal(new Old.Call("1", null), ReadByOld(new New.Call("1")));
        Assert.Contains("Call.Fax", Assert.Throws<NotFinalizedException>(() => codec.EncodeState(new New.Call("1"))).Message);
    }

    [Fact]
    public void Widened_list_must_be_judged_by_the_items_that_it_had_when_it_was_captured()
    {
        MachineCodec codec = Deployed();
        New.Order order = new([], null, [4], 5);

        SavedState narrow = codec.SaveState(order);
        order.Sizes[0] = long.MaxValue;
        SavedState wide = codec.SaveState(order);

        Assert.Equal([4], ((Old.Order)codecs.For<Old.IOrder>().DecodeState(Codecs.Finish(narrow))).Sizes);
        order.Sizes.Clear();
        Assert.Contains("Order.Sizes with a type", Assert.Throws<NotFinalizedException>(() => Codecs.Finish(wide)).Message);
    }

    [Theory]
    [InlineData("""Call {"Number":"1","Fax":"2"}""", """Call {"Phone":"1"}""")]
    [InlineData("""Set[Int32] {"To":1}""", """Set[Int32] {"Value":1}""")]
    [InlineData("""Set[Int32] {"To":1,"Draft":true}""", """Set[Int32] {"Value":1}""")]
    [InlineData("""Clear {"Draft":true}""", "Clear {}")]
    public void Command_of_a_client_whose_build_was_never_finalized_must_get_the_old_names(string sent, string written)
    {
        MachineCodec codec = Deployed();
        string scope = $"{typeof(FinalizedFormSpec).FullName}.New{(sent.StartsWith("Clear", StringComparison.Ordinal) ? ".Cart" : "")}";

        byte[] rewritten = codec.Finalized.Rewrite(Codecs.Stored($"{scope}/{sent}"), codec.Finalized.Form)!;

        Assert.EndsWith(written, Encoding.UTF8.GetString(rewritten));
        Assert.NotNull(codecs.Decode<Old.IOrder>(rewritten));
    }

    [Fact]
    public void Answer_must_have_the_old_names_and_keep_new_members()
    {
        byte[] answer = Deployed().EncodeAnswer(new New.Item("a", 1, "red"));

        Assert.Equal(new Old.Line("a", 1), codecs.Objects.DecodeReply<Old.Line>(answer));
        Assert.Equal(new New.Item("a", 1, "red"), codecs.Objects.DecodeReply<New.Item>(answer));
    }

    [Fact]
    public void Former_names_must_be_written_where_no_schema_tells_more()
    {
        MachineCodec codec = Deployed();
        byte[] unlisted = codec.EncodeAnswer(new New.Unlisted(1));
        byte[] unrecorded = codec.Finalized.Rewrite(codec.EncodeCommand(new New.Call("1")), codec.Finalized.Schema.FormUnder([]))!;

        Assert.EndsWith("""/Loose {"Before":1}""", Encoding.UTF8.GetString(unlisted));
        Assert.Equal(new Old.Call("1", null), codecs.Decode<Old.IOrder>(unrecorded));
    }

    private MachineCodec Deployed()
    {
        MachineCodec codec = codecs.For<New.IOrder>();
        codec.Finalized.Adopt(LogRules.None with { Format = 1, Schema = codecs.For<Old.IOrder>().Finalized.Schema.Bytes }, new());
        return codec;
    }

    private Old.IOrder ReadByOld(New.IOrder command)
    {
        MachineCodec codec = Deployed();
        byte[] bytes = codec.EncodeCommand(command);
        return codecs.Decode<Old.IOrder>(codec.Finalized.Rewrite(bytes, codec.Finalized.Form) ?? bytes);
    }

    private void AssertRefused(New.IOrder command, string lack) =>
        Assert.Contains(lack, Assert.Throws<NotFinalizedException>(() => ReadByOld(command)).Message);

    private static class Old
    {
        public interface IOrder;

        public interface IWrapping;

        public sealed record Box(int Size) : IWrapping;

        public sealed record Line(string Name, int Count);

        public sealed record Order(IReadOnlyList<Line> Lines, IWrapping? Wrapping, int[] Sizes, int Floor) : IOrder;

        public sealed record Set<T>(T Value) : IOrder;

        public sealed record Call(string Phone, string? Fax) : IOrder;

        public static class Cart
        {
            public sealed record Clear : IOrder;
        }
    }

    private static class New
    {
        public interface IOrder;

        public interface IWrapping;

        [FormerName("Box")]
        public sealed record Parcel(int Size) : IWrapping, IOrder;

        public sealed record Bag : IWrapping;

        [FormerName("Line")]
        public sealed record Item([FormerName("Name")] string Title, long Count, string? Color = null);

        public sealed record Order(IReadOnlyList<Item> Lines, IWrapping? Wrapping, List<long> Sizes, int? Floor) : IOrder;

        [RemovedMember("Draft")]
        public sealed record Set<T>([FormerName("Value")] T To, bool Force = false) : IOrder;

        [RemovedMember("Fax")]
        public sealed record Call([FormerName("Phone")] string Number) : IOrder;

        [FormerName("Loose")]
        public sealed record Unlisted([FormerName("Before")] int After);

        public static class Cart
        {
            [RemovedMember("Draft")]
            public sealed record Clear : IOrder;
        }

        public static class Wishes
        {
            public sealed record Clear : IOrder;
        }
    }
}
