using System.Collections.ObjectModel;
using System.Text;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Tests.Values;

/// <summary>The Keys and Values of a dictionary in the state follow it after every way of restoring that state.</summary>
[Trait("Tier", "Quick")]
public sealed class DictionaryViewSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private const string Scope = "RaftActors.Tests.Values.DictionaryViewSpec/";

    [Theory]
    [InlineData("hash", 0)]
    [InlineData("hash", 1)]
    [InlineData("hash", 5000)]
    [InlineData("sorted", 2)]
    [InlineData("list", 2)]
    [InlineData("ordered", 2)]
    [InlineData("subclass", 2)]
    [InlineData("wrapped", 2)]
    public void Views_before_and_after_their_dictionary_must_follow_it(string kind, int size)
    {
        IDictionary<string, User> users = kind switch
        {
            "sorted" => new SortedDictionary<string, User>(StringComparer.OrdinalIgnoreCase),
            "list" => new SortedList<string, User>(StringComparer.OrdinalIgnoreCase),
            "ordered" => new OrderedDictionary<string, User>(StringComparer.OrdinalIgnoreCase),
            "subclass" => new Roster(),
            _ => new Dictionary<string, User>(StringComparer.OrdinalIgnoreCase),
        };
        Array.ForEach([.. Enumerable.Range(0, size)], i => users[$"user {i}"] = new());
        IDictionary<string, User> shown = kind == "wrapped" ? users.AsReadOnly() : users;
        Club club = new(shown.Keys, users, shown.Values, [shown.Keys], users.AsReadOnly());
        MachineCodec codec = codecs.For<Club>();

        foreach (Club restored in codecs.Copies(club)[^2..])
        {
            Assert.Equal(codec.Digest(() => club), codec.Digest(() => restored));
            restored.Users["ann"] = new();

            Assert.Equal(restored.Users.Keys, restored.Names);
            Assert.Equal(restored.Users.Values, restored.Members);
            Assert.Same(restored.Names, restored.Nested[0]);
            Assert.True(restored.Wrapper.ContainsKey("ANN"));
            Assert.Equal((size + 1, size), (restored.Names.Count, club.Names.Count));
        }
    }

    [Fact]
    public void Order_of_a_view_must_not_count_for_the_digest_where_that_of_its_dictionary_does_not()
    {
        Plain original = new(), restored;
        (original.Users["a"], original.Users["b"]) = (1, 2);
        original.Users.Remove("a");
        restored = codecs.Copies(original)[^1];
        Array.ForEach([original, restored], state => state.Users["c"] = 3);
        MachineCodec codec = codecs.For<Plain>();

        Assert.NotEqual(original.Names, restored.Names);
        Assert.Equal(codec.Digest(() => original), codec.Digest(() => restored));
        Assert.Equal(codec.Digest(() => original), codec.BeginDigest(() => restored, out _)(default));
    }

    // Release 0.4.0 ignores a static name that it does not know, and reads the list.
    [Fact]
    public void Snapshot_must_be_that_of_release_0_4_0_with_a_link()
    {
        const string Linked = Scope + """Plain {"Users":{"$id":1,"$value":{"#set":[["ann",1]]}},"""
            + """
            "Names":{"$type":"List[String]","$static":"#keys1","$value":["ann"]}}
            """;
        const string Released = Scope + """Plain {"Users":{"#set":[["ann",1]]},"Names":{"$type":"List[String]","$value":["ann"]}}""";
        MachineCodec codec = codecs.For<Plain>();

        Assert.Equal(Linked, Encoding.UTF8.GetString(codec.EncodeState(new Plain { Users = { ["ann"] = 1 } }).AsSpan(1)));
        Assert.All(
            [Released, Linked.Replace("#keys1", "#unknown"), Linked.Replace("#keys1", "#keys7")],
            text => Assert.Equal(["ann"], Assert.IsType<List<string>>(((Plain)codec.DecodeState(Codecs.Stored(text))).Names)));
    }

    [Fact]
    public void View_must_be_complete_for_a_callback_that_precedes_its_dictionary()
    {
        SortedDictionary<string, int> users = new(StringComparer.Ordinal) { ["ann"] = 1 };

        Counted restored = codecs.Copies(new Counted(new Counter(users.Keys), users))[^1];

        restored.Users["bob"] = 2;
        Assert.Equal((1, 2), (restored.Counter.AtStart, restored.Counter.Names.Count()));
    }

    private sealed class User
    {
        public int Visits { get; set; }
    }

    private sealed class Roster() : Dictionary<string, User>(StringComparer.OrdinalIgnoreCase);

    private sealed record Club(
        ICollection<string> Names,
        IDictionary<string, User> Users,
        IEnumerable<User> Members,
        List<object> Nested,
        ReadOnlyDictionary<string, User> Wrapper);

    private sealed class Plain
    {
        public Plain() => Names = Users.Keys;

        public Dictionary<string, int> Users { get; } = [];

        public IEnumerable<string> Names { get; }
    }

    private sealed record Counted(Counter Counter, SortedDictionary<string, int> Users);

    private sealed class Counter(IEnumerable<string> names)
    {
        public IEnumerable<string> Names { get; } = names;

        [field: NonSerialized]
        public int AtStart { get; } = names.Count();
    }
}
