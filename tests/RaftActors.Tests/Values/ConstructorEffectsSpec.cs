using System.Collections.ObjectModel;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace RaftActors.Tests.Values;

/// <summary>The application's code that runs while stored data is read cannot change other stored objects.</summary>
[Trait("Tier", "Quick")]
public sealed class ConstructorEffectsSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(5000)]
    public void Added_member_must_not_multiply_what_a_constructor_registers(int orders)
    {
        Customer customer = new();
        Order[] all = [.. Enumerable.Range(0, orders).Select(id => new Order(id, customer))];

        // Assert.All would overflow the stack while it prints a cyclic item that fails.
        Array.ForEach([Without(customer, "Note"), Without(all[0], "Note").Customer], read =>
        {
            Assert.Equal(Enumerable.Range(0, orders), read.Orders.Select(o => o.Id));
            Assert.Equal((orders, orders, orders), (read.Count, read.ById.Count, read.Set.Count));
            Assert.True(read.Orders.All(o => o.Note == "none" && o.Customer == read && read.ById[o.Id] == o && read.Set.Contains(o)));

            // The constructor's subscriptions would be new ones, as they are not restored when no member is missing.
            Assert.Equal(0, read.Subscribers);
        });
    }

    [Fact]
    public void Added_members_of_both_sides_must_get_their_initial_values()
    {
        Customer customer = new();
        _ = (new Order(1, customer), new Order(2, customer));
        Customer read = Without(customer, "Note", "Count");
        Assert.Equal((2, 0), (read.Orders.Count, read.Count));
    }

    [Fact]
    public void Constructor_that_runs_for_an_excluded_member_must_restore_only_what_is_excluded()
    {
        Team team = new([]);
        _ = (new Player("a", team), new Player("b", team));
        Array.ForEach([.. codecs.Copies(team), Without(team, "Note")], copy =>
        {
            Assert.Equal(["a", "b"], copy.Players.Select(p => p.Name));
            Assert.Equal([2, 2], copy.Players.Select(p => p.TeamSize()));
            Assert.Equal(2, copy.SizeWhenRead);
            copy.Coach.Whistle();
            Assert.Equal([1, 1], copy.Players.Select(p => p.Heard));
        });
    }

    [Fact]
    public void Constructor_must_not_change_its_arguments_of_any_kind()
    {
        Meddler meddler = new([1], [1], new("a"), new([1]), new([1]), [1], new() { ["a"] = 1 }, new Cell<List<int>>([1]), new([(1, 1)]));
        Assert.Equal(Text(meddler), Text(Without(meddler, "Note")));
    }

    [Fact]
    public void Constructor_of_a_struct_must_not_change_other_objects()
    {
        List<int> own = [], shared = [];
        (Tally Own, Tally First, Tally Second) read = Without((new Tally(own), new Tally(shared), new Tally(shared)), "Note");
        Assert.Equal((1, 2, "none"), (read.Own.Marks.Count, read.Second.Marks.Count, read.Second.Note));
    }

    [Fact]
    public void Constructor_of_a_struct_must_get_shared_objects_and_its_owner()
    {
        Till till = new() { Name = "till" };
        Currency euro = new() { Symbol = "E" };
        till.Prices = [new(1, euro, till), new(2, euro, till)];
        till.Last = new(3, euro, till);
        Array.ForEach(codecs.Copies(till), copy =>
        {
            Assert.Equal(["till E1", "till E2", "till E3"], copy.Prices.Append(copy.Last).Select(p => p.Text));
            Assert.Equal((3, 3, 3), (copy.Made, copy.Amounts.Count, copy.Last.Currency.Uses));
        });
    }

    [Fact]
    public void Structs_that_share_a_large_object_must_be_read_in_linear_time()
    {
        long Allocated(int count)
        {
            List<Currency> table = [.. Enumerable.Range(0, count).Select(_ => new Currency())];
            byte[] bytes = Codecs.Stored(Text(Enumerable.Repeat(new Cursor(table), count).ToArray()));
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Equal(count, ((Cursor[])codecs.For<Cursor[]>().DecodeState(bytes))[^1].Size);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Assert.InRange(Allocated(800), 0, 8 * Allocated(200));
    }

    [Fact]
    public void Constructor_of_a_collection_must_not_add_its_items_again() =>
        Assert.Equal("header a", string.Join(' ', Without(new Lines { "a" }, "Note")));

    [Fact]
    public void Callback_must_be_able_to_migrate_its_own_object_only()
    {
        Customer customer = new();
        Invoice read = Without(new Invoice { Customer = customer, Amounts = [2] }, "Note");
        Assert.Equal(("cents", 200, 0), (read.Note, read.Amounts.Single(), read.Customer!.Count));
    }

    [Fact]
    public void Old_snapshot_must_not_hold_twice_what_constructors_put_into_a_get_only_list()
    {
        Account account = new();
        Booking[] bookings = [new(1, account), new(2, account)];
        Booking[] read = (Booking[])codecs.For<Booking[]>().DecodeState(codecs.Released(bookings));
        Assert.Equal([1, 2], read[1].Account.Ids);
    }

    private string Text<T>(T state)
        where T : notnull => Encoding.UTF8.GetString(codecs.For<T>().EncodeState(state).AsSpan(1));

    /// <summary>Reads a snapshot of a version that did not have these members.</summary>
    private T Without<T>(T state, params string[] members)
        where T : notnull
    {
        string older = Regex.Replace(Text(state), $""","({string.Join('|', members)})":("\w*"|\w+)""", string.Empty);
        Assert.DoesNotContain($"\"{members[0]}\"", older);
        return (T)codecs.For<T>().DecodeState(Codecs.Stored(older));
    }

    private sealed class Customer
    {
        [field: NonSerialized]
        public event Action? Moved;

        public List<Order> Orders { get; } = [];

        public Dictionary<int, Order> ById { get; } = [];

        public HashSet<Order> Set { get; } = [];

        public int Count { get; set; }

        public int Subscribers => Moved?.GetInvocationList().Length ?? 0;
    }

    private sealed class Order
    {
        public Order(int id, Customer customer)
        {
            (Id, Customer) = (id, customer);
            customer.Orders.Add(this);
            customer.ById[id] = this;
            customer.Set.Add(this);
            customer.Count++;
            customer.Moved += () => Note = "moved";
        }

        public int Id { get; }

        public Customer Customer { get; }

        public string? Note { get; set; } = "none";
    }

    private sealed class Coach
    {
        public event Action? Whistled;

        public void Whistle() => Whistled?.Invoke();
    }

    private sealed class Team(List<Player> players)
    {
        public Coach Coach { get; } = new();

        public List<Player> Players { get; } = players;

        [field: NonSerialized]
        public int SizeWhenRead { get; } = players.Count;
    }

    private sealed class Player
    {
        public Player(string name, Team team)
        {
            (Name, Team) = (name, team);
            team.Players.Add(this);
            team.Coach.Whistled += () => Heard++;
            TeamSize = () => team.Players.Count;
        }

        public string Name { get; }

        public Team Team { get; }

        public int Heard { get; private set; }

        public string Note { get; } = "none";

        [field: NonSerialized]
        public Func<int> TeamSize { get; }
    }

    private sealed class Meddler
    {
        private readonly int[] _array;
        private readonly List<int> _list;
        private readonly StringBuilder _text;
        private readonly Stack<int> _stack;
        private readonly LinkedList<int> _linked;
        private readonly ObservableCollection<int> _observed;
        private readonly JsonObject _json;
        private readonly Cell<List<int>> _cell;
        private readonly PriorityQueue<int, int> _queue;

        public Meddler(
            int[] array, List<int> list, StringBuilder text, Stack<int> stack, LinkedList<int> linked, ObservableCollection<int> observed,
            JsonObject json, Cell<List<int>> cell, PriorityQueue<int, int> queue)
        {
            (_array, _list, _text, _stack, _linked, _observed) = (array, list, text, stack, linked, observed);
            (_json, _cell, _queue) = (json, cell, queue);
            array[0]++;
            list.Add(2);
            text.Append('b');
            stack.Push(2);
            linked.AddFirst(2).Next!.Value++;
            observed.Add(2);
            json[$"{json.Count}"] = 2;
            cell.Value.Add(2);
            queue.Enqueue(2, 0);
        }

        public string Note { get; } = "none";
    }

    private readonly struct Tally
    {
        public Tally(List<int> marks)
        {
            Marks = marks;
            marks.Add(1);
        }

        public List<int> Marks { get; }

        public string Note { get; } = "none";
    }

    private sealed class Currency
    {
        public string? Symbol { get; set; }

        public int Uses { get; set; }
    }

    private sealed class Till
    {
        public string? Name { get; set; }

        public int Made { get; set; }

        public List<int> Amounts { get; } = [];

        public Price[] Prices { get; set; } = [];

        public Price Last { get; set; }
    }

    private readonly struct Price
    {
        public Price(int amount, Currency currency, Till till)
        {
            (Amount, Currency, Till, Text) = (amount, currency, till, $"{till.Name} {currency.Symbol}{amount}");
            (till.Made, currency.Uses) = (till.Made + 1, currency.Uses + 1);
            till.Amounts.Add(amount);
        }

        public int Amount { get; }

        public Currency Currency { get; }

        public Till Till { get; }

        [field: NonSerialized]
        public string Text { get; }
    }

    private struct Cursor(List<Currency> table)
    {
        [field: NonSerialized]
        public int Size { get; private set; }

        [OnDeserialized]
        private void Measure(StreamingContext context) => Size = table.Count;
    }

    private sealed class Lines : List<string>
    {
        public Lines() => Add("header");

        public string Note { get; } = "none";
    }

    private sealed class Invoice
    {
        public Customer? Customer { get; init; }

        public List<int> Amounts { get; init; } = [];

        public string? Note { get; private set; } = "euros";

        [OnDeserializing]
        private void Prepare(StreamingContext context) => Note = null;

        [OnDeserialized]
        private void Migrate(StreamingContext context)
        {
            if (Note is null)
            {
                (Note, Amounts[0]) = ("cents", Amounts[0] * 100);
                Customer!.Count++;
            }
        }
    }

    private sealed class Account
    {
        public List<int> Ids { get; } = [];
    }

    private sealed class Booking
    {
        public Booking(int id, Account account)
        {
            (Id, Account) = (id, account);
            account.Ids.Add(id);
        }

        public int Id { get; }

        public Account Account { get; }
    }
}
