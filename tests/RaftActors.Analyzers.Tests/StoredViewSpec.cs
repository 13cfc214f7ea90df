namespace RaftActors.Analyzers.Tests;

/// <summary>Views of the state that a snapshot would turn into copies, or leave behind.</summary>
[Trait("Tier", "Quick")]
public sealed class StoredViewSpec
{
    [Fact]
    public Task Views_must_be_reported_unless_a_snapshot_keeps_them_or_loading_makes_them_again() => Sample.CheckAsync("""
        record Join(string Name, string[] Tags, byte[] Photo);
        record Team(List<string> All, IEnumerable<string> Named);
        record Copy(IEnumerable<string> Names);
        class Shelf(List<int> items)
        {
            public List<int> Items = items;
            public IEnumerable<int> Large { get; } = items.Where(i => i > 9); // RAFT013
        }
        class Blob(byte[] data) { public ReadOnlyMemory<byte> Data { get; } = data; }
        class State
        {
            public SortedDictionary<string, int> Users = new(StringComparer.Ordinal);
            public SortedSet<int> Scores = [];
            public ImmutableList<int> Frozen = [];
            public byte[] Buffer = new byte[8];
            public IEnumerable<string> Names, Active, Sorted, Queried, Own, Again, Called, Copied, Tags;
            public IEnumerable<int> Fixed, Reversed, Numbers;
            public IReadOnlyDictionary<string, int> Wrapped;
            public SortedSet<int> Top;
            public ArraySegment<byte> Head;
            public Memory<byte> Tail, Whole, Photo;
            [NonSerialized] public IEnumerable<string> Excluded, Cached;
            public Team Team;
            public Shelf[] Shelves;
            public List<Blob> Blobs;
            public Copy Copy;

            public State()
            {
                Names = Users.Keys;
                Wrapped = Users.AsReadOnly();
                Active = Users.Where(u => u.Value > 0).Select(u => u.Key); // RAFT013
                Sorted = Users.Keys.Order(StringComparer.Ordinal); // RAFT013
                Queried = from name in Users.Keys select name + "!"; // RAFT013
                Own = Each(); // RAFT013
                Top = Scores.GetViewBetween(90, 100); // RAFT013
                Reversed = Scores.Reverse(); // RAFT013
                Head = new ArraySegment<byte>(Buffer, 0, 4); // RAFT013
                Tail = Buffer.AsMemory(4); // RAFT013
                Whole = Buffer; // RAFT013
                Excluded = Users.Keys; // RAFT013
                Again = Users.Keys.Skip(1);
                Called = Users.Keys.Skip(2);
                Copied = Users.Keys.Skip(1).ToList();
                Fixed = Frozen.Where(i => i > 0);
                Numbers = Enumerable.Range(0, Users.Count);
                List<string> all = [];
                Team = new(all, all.Where(name => name != "")); // RAFT013
            }

            public IEnumerable<string> Computed => Users.Keys.Skip(1);
            public IEnumerable<string> Lazy => Cached ??= Users.Keys;
            IEnumerable<string> Each() { foreach (int score in Scores) yield return ""; }
            [System.Runtime.Serialization.OnDeserialized]
            void Link(System.Runtime.Serialization.StreamingContext context) => Called = Users.Keys.Skip(2);
        }
        class Club : IStateMachine<Join, int>, ISnapshotOf<State>
        {
            State _state = new();
            readonly IEnumerable<string> _stale;
            IEnumerable<string> _renewed;

            public Club()
            {
                _stale = _state.Users.Keys; // RAFT013
                _renewed = _state.Users.Keys;
            }

            public int Apply(Join command)
            {
                _state.Tags = command.Tags.Where(tag => tag != "");
                _state.Photo = command.Photo.AsMemory(1);
                _state.Top = _state.Scores.GetViewBetween(0, 9); // RAFT013
                return 0;
            }

            public State Save()
            {
                _state.Copy = new Copy(_state.Users.Keys.Skip(1));
                return _state;
            }

            public void Load(State state)
            {
                (_state, _renewed) = (state, state.Users.Keys);
                state.Again = state.Users.Keys.Skip(1);
            }
        }
        """);
}
