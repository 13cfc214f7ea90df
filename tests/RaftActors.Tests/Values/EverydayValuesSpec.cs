using System.Collections;
using System.Collections.ObjectModel;
using System.Dynamic;
using System.Globalization;
using System.Net;
using System.Net.Mail;
using System.Net.NetworkInformation;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Newtonsoft.Json.Linq;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>Idioms of application code whose meaning is more than their fields: enumeration classes, list nodes, events.</summary>
[Trait("Tier", "Quick")]
public sealed class EverydayValuesSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Instances_in_static_members_must_arrive_as_themselves()
    {
        object[] constants = [Role.Admin, Colour.Red, Currencies.Euro, Plan.Gold, Step.First, Step.Last];
        Assert.All(constants, constant => Assert.All(codecs.Copies(constant), copy => Assert.Same(constant, copy)));
        Keeps((Role.Admin, Role.Admin.Rights, Role.Admin), v => (v.Item1 == Role.Admin, v.Item2[0], v.Item3 == Role.Admin));
        Keeps(new Dictionary<Step, int> { [Step.Last] = 1, [Step.First] = 2 }, v => (v[Step.First], v[Step.Last]));
        Assert.All(codecs.Copies(Settings.Default), copy => Assert.NotSame(Settings.Default, copy));
    }

    [Fact]
    public void Static_member_that_has_changed_must_not_change_what_was_stored()
    {
        string stored = Encoding.UTF8.GetString(codecs.Encode(Step.First).AsSpan(1));
        Step older = codecs.Decode<Step>(Codecs.Stored(stored.Replace("first", "older")));
        Assert.Equal(("older", Step.Last), (older.Name, older.Other));
        Assert.Same(Step.First, codecs.Decode<Step>(Codecs.Stored(stored.Replace("Last", "Final"))));
        Assert.Throws<NewerVersionNeededException>(() => codecs.Decode<Step>(Codecs.Stored(stored.Replace("Last", "Gone"))));
    }

    [Fact]
    public void Nodes_must_stay_in_their_linked_list()
    {
        LinkedList<Resting> book = [];
        Dictionary<int, LinkedListNode<Resting>> byId = [];
        for (int id = 0; id < 1000; id++)
        {
            Resting order = new(id);
            order.Node = book.AddFirst(order);
            byId[id] = order.Node;
        }

        book.Remove(byId[3]);
        foreach ((Dictionary<int, LinkedListNode<Resting>> nodes, LinkedList<Resting> list) in codecs.Copies((byId, book)))
        {
            Assert.Equal(book.Select(o => o.Id), list.Select(o => o.Id));
            Assert.All(nodes, n => Assert.True(n.Value.Value.Id == n.Key && n.Value.Value.Node == n.Value));
            Assert.All(nodes, n => Assert.Same(n.Key == 3 ? null : list, n.Value.List));
        }
    }

    [Fact]
    public void Groups_and_untyped_collections_must_arrive_unchanged()
    {
        Keeps("abca".GroupBy(c => c), v => string.Concat(v.Select(g => $"{g.Key}{g.Count()}")));
        Keeps(new[] { "a", null }.GroupBy(s => s).ToList(), v => (v[0].Key, v[1].Key, v[1].Single()));
        Keeps(new ArrayList { 1, "a", null }, v => v);
        dynamic bag = new ExpandoObject();
        (bag.B, bag.A) = (1L, Tint.Green);
        Keeps((ExpandoObject)bag, v => v.ToArray());
    }

    [Fact]
    public void Json_trees_must_keep_what_their_text_does_not_show()
    {
        JObject order = new() { ["price"] = 1.10m, ["at"] = DateTime.UnixEpoch, ["tags"] = new JArray(1, new JArray(), null!, "2020") };
        Keeps<JToken>(order, v => ((JObject)v).Descendants().Select(t => $"{t.Path} {t.Type} {(t as JValue)?.Value?.GetType()} {t}"));
        Keeps(JsonSerializer.Deserialize<JsonNode>("""{"p":{"q":1}}""", JsonSerializerOptions.Web)!, v => (int?)v["P"]?["Q"]);
        Keeps(JsonNode.Parse("""{"p":1}""")!, v => (int?)v["P"]);
    }

    [Fact]
    public void Small_framework_values_must_arrive_unchanged()
    {
        object[] values =
        [
            new MailAddress("anna@example.org", "Anna, B."), IPNetwork.Parse("10.0.0.0/8"), PhysicalAddress.Parse("001122334455"),
            Matrix4x4.Identity, Matrix3x2.Identity, new Plane(1, 2, 3, 4), new CultureInfo("de-DE"),
        ];
        Assert.All(values, value => Keeps(value, v => v));
        Keeps(new Box<decimal>(decimal.Negate(0.00m)), v => decimal.GetBits(v.Value));
        Keeps(new Cell<double>(-0.0), v => 1 / v.Value);

        CultureInfo custom = new("de-DE") { NumberFormat = { CurrencySymbol = "DM" } };
        Assert.Contains("formats of its own", Assert.Throws<RaftSerializationException>(() => codecs.Encode(custom)).Message);
    }

    [Fact]
    public void State_whose_parts_subscribe_to_each_other_must_be_refused_unless_it_subscribes_again()
    {
        Assert.Contains("Account.Paid", Assert.Throws<RaftSerializationException>(() => codecs.Copies(new Bank().Open(2))).Message);
        Assert.Contains("CollectionChanged", Assert.Throws<RaftSerializationException>(() => codecs.Copies(new Basket())).Message);

        Account watched = new();
        List<int> payments = [];
        watched.Paid += payments.Add;
        Array.ForEach(codecs.Copies(watched), copy => copy.Pay(1));
        Assert.Empty(payments);
        Keeps(new Wallet(), v => v.Pay(3));
    }

    private void Keeps<T>(T value, Func<T, object?> observe)
        where T : notnull
    {
        object?[] seen = [.. codecs.Copies(value).Select(observe)];
        object? expected = observe(value);
        Assert.All(seen, one => Assert.Equal(expected, one));
    }

    private static class Currencies
    {
        public static readonly Currency Euro = new("EUR");
    }

    private sealed class Currency(string code)
    {
        public string Code { get; } = code;
    }

    private sealed class Colour(string name)
    {
        public static readonly Colour Red = new("red");

        public string Name => name;
    }

    private sealed class Role
    {
        private Role(params string[] rights) => Rights = rights;

        public static Role Admin { get; } = new("read", "write");

        public string[] Rights { get; private set; }
    }

    private abstract class Plan
    {
        public static readonly Plan Gold = new GoldPlan();

        private sealed class GoldPlan : Plan
        {
            public IReadOnlyList<Colour> Colours { get; } = [Colour.Red];
        }
    }

    private sealed class Step
    {
        public static readonly Step First = new("first", null);

        [FormerName("Final")]
        public static readonly Step Last = new("last", First);

        private Step(string name, Step? previous)
        {
            (Name, Other) = (name, previous);
            previous?.Other = this;
        }

        public string Name { get; }

        public Step? Other { get; private set; }
    }

    private sealed class Settings
    {
        public static readonly Settings Default = new();

        public int Limit { get; set; }
    }

    private sealed class Resting(int id)
    {
        public int Id => id;

        public LinkedListNode<Resting>? Node { get; set; }
    }

    private sealed class Account
    {
        public event Action<int>? Paid;

        public void Pay(int amount) => Paid?.Invoke(amount);
    }

    private sealed class Bank
    {
        public List<Account> Accounts { get; } = [];

        public int Total { get; private set; }

        public Bank Open(int fee)
        {
            Accounts.Add(new Account());
            Accounts[^1].Paid += amount => Total += amount + fee;
            return this;
        }
    }

    private sealed class Basket
    {
        public Basket() => Items.CollectionChanged += (_, _) => Changes++;

        public ObservableCollection<int> Items { get; } = [];

        public int Changes { get; private set; }
    }

    private sealed class Wallet
    {
        private int _total;

        public Wallet() => Paid += amount => _total += amount;

        private event Action<int> Paid;

        public int Pay(int amount)
        {
            Paid(amount);
            return _total;
        }
    }
}
