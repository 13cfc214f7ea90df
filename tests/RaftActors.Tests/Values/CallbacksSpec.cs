using System.Runtime.Serialization;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Tests.Values;

/// <summary>Serialization callbacks carry and rebuild what is excluded, and never make the states of members differ.</summary>
[Trait("Tier", "Quick")]
public sealed class CallbacksSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Items_that_a_callback_packs_must_arrive()
    {
        Assert.All(codecs.Copies(new Packed { Items = ["a", "b"] }), copy => Assert.Equal(["a", "b"], copy.Items));
        Packed twice = new() { Items = ["a"] };
        Assert.All(codecs.Copies(new[] { twice, twice }), copy => Assert.Equal((copy[0], "a"), (copy[1], copy[1].Items.Single())));
    }

    [Fact]
    public void Callbacks_of_base_classes_must_run_first_and_once() =>
        Assert.All(codecs.Copies(new Derived()), copy => Assert.Equal("before private override own final ", copy.Calls));

    [Fact]
    public void Callback_must_be_able_to_restore_excluded_members_of_other_objects() =>
        Assert.All(codecs.Copies(new Parent([new Child(), new Child()])), copy =>
        {
            Assert.All(copy.Children, child => Assert.Same(copy, child.Parent));
            Assert.Equal((0, 0), (copy.Loads, copy.Children[0].Loads));
        });

    [Fact]
    public void Final_callback_must_see_the_whole_graph()
    {
        Dictionary<string, Peer> peers = [];
        (peers["a"], peers["b"]) = (new Peer { All = peers }, new Peer { All = peers });

        // Assert.All would overflow the stack while it prints a cyclic item that fails.
        Array.ForEach(codecs.Copies(peers), copy => Assert.Equal([2, 2], copy.Values.Select(p => p.Known)));
    }

    [Fact]
    public void Snapshot_digest_and_result_must_leave_the_state_as_it_was()
    {
        Draining state = new() { Pending = { 1, 2 } };
        MachineCodec codec = codecs.For<Draining>();
        Draining restored = (Draining)codec.DecodeState(codec.EncodeState(state));
        Assert.Equal(codec.Digest(() => state)!.Value, codec.Digest(() => restored));
        codec.EncodeResult(state);
        Assert.All([state, restored], one => Assert.Equal((2, 0), (one.Pending.Count, one.Stored.Count)));
    }

    [Fact]
    public void Packed_hash_table_must_have_one_digest_in_any_order()
    {
        ulong Digest(Packed state) => codecs.For<Packed>().Digest(() => state)!.Value;
        Assert.Equal(Digest(new() { Items = ["a", "b"] }), Digest(new() { Items = ["b", "a"] }));
        Assert.NotEqual(Digest(new() { Items = ["a", "b"] }), Digest(new() { Items = ["a", "c"] }));
    }

    [Fact]
    public void Callback_that_writes_something_else_each_time_must_be_refused_and_raise_no_alarm()
    {
        Stamped state = new();
        Assert.Throws<RaftSerializationException>(() => codecs.For<Stamped>().EncodeState(state));
        Assert.Null(codecs.For<Stamped>().Digest(() => state));
        Assert.Equal(Guid.Empty, state.Stamp);
        Assert.Throws<RaftSerializationException>(() => codecs.Encode(state));
    }

    [Fact]
    public void Type_whose_fields_are_all_stored_must_arrive_by_its_fields() =>
        Assert.All(codecs.Copies(new Whole(["a"])), copy => Assert.Equal(("a", null), (copy.First, copy.Stored)));

    [Fact]
    public void Data_that_was_written_without_callbacks_must_stay_readable() =>
        Assert.Empty(codecs.Decode<Packed>(Codecs.Stored("""Old/Packed {"Stored":null}""")).Items);

    [Fact]
    public void Unpacking_must_not_overwrite_the_fields_that_release_0_3_0_stored() => Assert.Equal(
        ["a", "b"], codecs.Decode<Basket>(Codecs.Stored("""Old/Basket {"Items":["a","b"],"Stored":null,"History":[]}""")).Items);

    [Fact]
    public void Added_member_must_not_make_a_callback_unpack_what_was_never_packed()
    {
        Assert.Equal("a", codecs.Decode<Whole>(Codecs.Stored("""Old/Whole {"Items":["a"]}""")).First);
        Basket basket = codecs.Decode<Basket>(Codecs.Stored("""Old/Basket {"Items":["a"],"Stored":null}"""));
        Assert.Equal(("a", "unpacked"), (basket.Items.Single(), basket.History.Single()));
    }

    [Fact]
    public void Callback_that_release_0_3_0_did_not_call_must_leave_complete_objects_exact() =>
        Assert.All(codecs.Copies(new Document { IsDirty = true }), copy => Assert.Equal((true, 2), (copy.IsDirty, copy.Calls)));

    [Fact]
    public void Failure_to_unpack_what_was_packed_must_not_be_hidden() => Assert.Throws<InvalidDataException>(
        () => codecs.Decode<Packed>(Codecs.Stored("""Old/Packed {"$static":"#packed","$value":{"Stored":null}}""")));

    private class Bag
    {
        public List<string> Items { get; private set; } = [];

        public string[]? Stored { get; set; }

        public List<string> History { get; } = [];

        [field: NonSerialized]
        public int Cache { get; set; }

        [OnSerializing]
        private void Pack(StreamingContext context) => Stored = [.. Items];

        [OnDeserialized]
        private void Unpack(StreamingContext context)
        {
            Items = [.. Stored ?? []];
            History.Add("unpacked");
        }
    }

    private sealed class Basket : Bag;

    private class Entity : IDeserializationCallback
    {
        public bool IsDirty { get; set; }

        [field: NonSerialized]
        public int Calls { get; private set; }

        public void OnDeserialization(object? sender) => (IsDirty, Calls) = (false, Calls + 1);

        [OnDeserialized]
        private void Clean(StreamingContext context) => (IsDirty, Calls) = (false, Calls + 1);
    }

    private sealed class Document : Entity;

    private class PackedBase
    {
        private string[]? _stored;

        [field: NonSerialized]
        public HashSet<string> Items { get; set; } = [];

        [OnSerializing]
        private void Pack(StreamingContext context) => _stored = [.. Items];

        [OnSerialized]
        private void Release(StreamingContext context) => _stored = null;

        [OnDeserialized]
        private void Unpack(StreamingContext context) => (Items, _stored) = (new(_stored!), null);
    }

    private sealed class Packed : PackedBase;

    private class Base
    {
        [field: NonSerialized]
        public string? Calls { get; set; }

        [OnDeserialized]
        private void Private(StreamingContext context) => Calls += "private ";

        [OnDeserialized]
        protected virtual void Virtual(StreamingContext context) => Calls += "virtual ";

        [OnDeserializing]
        private void Before(StreamingContext context) => Calls += "before ";
    }

    private sealed class Derived : Base, IDeserializationCallback
    {
        void IDeserializationCallback.OnDeserialization(object? sender) => Calls += "final ";

        [OnDeserialized]
        protected override void Virtual(StreamingContext context) => Calls += "override ";

        [OnDeserialized]
        private void Own(StreamingContext context) => Calls += "own ";
    }

    private sealed class Child
    {
        [field: NonSerialized]
        public Parent? Parent { get; set; }

        public int Loads { get; set; }
    }

    private sealed class Parent(IReadOnlyList<Child> children)
    {
        public IReadOnlyList<Child> Children => children;

        public int Loads { get; private set; }

        [OnDeserialized]
        private void Adopt(StreamingContext context)
        {
            Loads++;
            foreach (Child child in children)
            {
                (child.Parent, child.Loads) = (this, child.Loads + 1);
            }
        }
    }

    private sealed class Peer : IDeserializationCallback
    {
        public required Dictionary<string, Peer> All { get; init; }

        [field: NonSerialized]
        public int Known { get; private set; }

        public void OnDeserialization(object? sender) => Known = All.Count;
    }

    private sealed class Draining
    {
        [field: NonSerialized]
        public List<int> Pending { get; } = [];

        public List<int> Stored { get; } = [];

        private static void Move(List<int> from, List<int> to)
        {
            to.AddRange(from);
            from.Clear();
        }

        [OnSerializing]
        private void Pack(StreamingContext context) => Move(Pending, Stored);

        [OnDeserialized]
        private void Unpack(StreamingContext context) => Move(Stored, Pending);
    }

    private sealed class Stamped
    {
        [field: NonSerialized]
        public int Cache { get; set; }

        public Guid Stamp { get; private set; }

        [OnSerializing]
        private void Pack(StreamingContext context) => Stamp = Guid.NewGuid();
    }

    private sealed class Whole(List<string> items)
    {
        private List<string> _items = items;

        public string[]? Stored { get; set; }

        public string First => _items[0];

        [OnSerializing]
        private void Pack(StreamingContext context) => Stored = [.. _items];

        [OnDeserialized]
        private void Unpack(StreamingContext context) => _items = new(Stored!);
    }
}
