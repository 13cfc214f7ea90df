using System.Collections;
using System.Xml.Linq;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.TestKit;

namespace RaftActors.Tests.Values;

/// <summary>Programs of release 0.2.0 run unchanged, although that release stored less and refused nothing at the start.</summary>
[Trait("Tier", "Quick")]
public sealed class OldProgramsSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private interface IOldCommand;

    [Fact]
    public void Program_with_a_logger_a_delegate_and_a_lazy_value_must_run_and_restart()
    {
        using LocalCluster cluster = new(new LocalClusterOptions { Seed = 1, Members = 3, TypedStateMachine = _ => new Shop() });
        Assert.Equal(3, cluster.Propose<Receipt>(cluster.WaitForLeader(), new Buy([1, 2])).Total);
        foreach (NodeId member in cluster.Members)
        {
            cluster.AssertAllAppliedEqual();
            Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member));
            cluster.Crash(member);
            cluster.Restart(member);
        }

        Assert.Equal(7, cluster.Propose<Receipt>(cluster.WaitForLeader(), new Buy([4])).Total);
        cluster.Advance(TimeSpan.FromSeconds(25));
        Assert.All(cluster.Members.Select(cluster.Status), status =>
            Assert.Equal((StreamHealth.Healthy, status.LastEntry.Index), (status.Health, status.VerifiedIndex)));
    }

    [Fact]
    public void Old_data_must_give_the_same_values()
    {
        MachineCodec codec = new(codecs.Objects, typeof(Shop), typeof(IOldCommand), typeof(Receipt));
        Assert.Equal(3, ((Buy)codec.DecodeCommand(codecs.Released(new Buy([1, 2])))).Total);
        Assert.Equal([5], ((Till)codec.DecodeState(codecs.Released(new Till { Amounts = [5] }))).Amounts);
    }

    [Fact]
    public async Task Program_must_get_one_warning_that_names_its_members()
    {
        using ActorSystem system = ActorSystem.Create("warned", "akka { loggers = [], stdout-loglevel = OFF }");
        Inbox inbox = Inbox.Create(system);
        system.EventStream.Subscribe(inbox.Receiver, typeof(Warning));
        ObjectCodec objects = new((ExtendedActorSystem)system);
        for (int start = 0; start < 2; start++)
        {
            MachineCodec codec = new(objects, typeof(Shop), typeof(IOldCommand), typeof(Receipt));
            codec.EncodeCommand(new Buy([1]));
            codec.EncodeState(new Till());
            objects.Check(typeof(IOldCommand));
        }

        objects.EncodeQuery(new Search());
        string warning = $"{((Warning)await inbox.ReceiveAsync(TimeSpan.FromSeconds(30))).Message}";
        Assert.All(["Buy.Total", "Till.Log", "Till.Fee", "Till.Gate", "Register stays", "LocalOnly.Work"], name =>
            Assert.Contains(name, warning));
        Assert.Contains("Search.Filter", $"{((Warning)await inbox.ReceiveAsync(TimeSpan.FromSeconds(30))).Message}");
        await system.Terminate();
    }

    [Fact]
    public void Public_members_that_only_the_old_format_carries_must_arrive()
    {
        Keeps(new Register(typeof(Guid)), v => v.Kind);
        Keeps(new Box<XElement>(XElement.Parse("<a b=\"c\" />")), v => v.Value.ToString());
        Keeps(new Box<Hashtable>(new() { ["a"] = "b", ["c"] = "d" }), v => v.Value["c"]);
        Keeps(new Finalized { Id = 3 }, v => v.Id);
        Keeps(new Wrapped("anna"), v => v.Name);
        Keeps(new Box<Exception?>(null), v => v.Value);
    }

    [Fact]
    public void Value_that_the_old_format_would_change_too_must_be_refused()
    {
        Assert.Throws<RaftSerializationException>(() => codecs.Encode((typeof(int), new Hidden<int>(1))));
        Assert.Throws<RaftSerializationException>(() => codecs.Encode((typeof(int), new Initialized { Active = false })));
        Assert.Throws<RaftSerializationException>(() => codecs.Encode(new Box<Exception>(new InvalidOperationException())));
        Assert.Throws<RaftSerializationException>(() => codecs.Encode<IOldCommand>(new LocalOnly(() => { })));
        Assert.Throws<RaftSerializationException>(() => codecs.Objects.Check(typeof(Box<Stream>)));
    }

    [Fact]
    public void Program_that_uses_later_API_must_still_be_refused_for_what_may_be_data()
    {
        Assert.Contains("Random", Assert.Throws<RaftSerializationException>(() => codecs.Objects.Check(typeof(Roll))).Message);
        Assert.Throws<RaftSerializationException>(() => codecs.Objects.Check(typeof(Describe)));
        Assert.Throws<RaftSerializationException>(() => codecs.Encode(new Describe(typeof(int))));
    }

    private void Keeps<T>(T value, Func<T, object?> observe)
        where T : notnull => Assert.All(codecs.Copies(value).Select(observe), seen => Assert.Equal(observe(value), seen));

    private sealed class Buy : IOldCommand
    {
        private readonly Lazy<int> _total;

        public Buy(List<int> amounts) => (Amounts, _total) = (amounts, new(() => amounts.Sum()));

        public List<int> Amounts { get; }

        public int Total => _total.Value;
    }

    private sealed record Register(Type Kind) : IOldCommand;

    private sealed record LocalOnly(Action Work) : IOldCommand;

    private sealed record Receipt(int Amount)
    {
        private readonly Func<int, int> _round = amount => amount;

        public int Total => _round(Amount);
    }

    private sealed class Rule(Func<int, int> fee)
    {
        public int Apply(int amount) => fee(amount);
    }

    private sealed class Till
    {
        private readonly ILoggingAdapter _log = NoLogger.Instance;
        private readonly Rule _fee = new(_ => 0);

        public SemaphoreSlim Gate { get; } = new(1);

        public List<int> Amounts { get; set; } = [];

        public int Add(int amount)
        {
            _log.Debug("Adding {0}", amount);
            Amounts.Add(amount + _fee.Apply(amount));
            return Amounts.Sum();
        }
    }

    private sealed class Shop : IStateMachine<IOldCommand, Receipt>, ISnapshotOf<Till>
    {
        private Till _till = new();

        public Receipt Apply(IOldCommand command) => new(_till.Add(((Buy)command).Total));

        public Till Save() => _till;

        public void Load(Till state) => _till = state;
    }

    private sealed class Search
    {
        private readonly Predicate<int> _filter = amount => amount > 0;

        public bool Matches(int amount) => _filter(amount);
    }

    private sealed class Finalized
    {
        ~Finalized() => Id = 0;

        public int Id { get; set; }
    }

    private sealed class Wrapped(string name)
    {
        private readonly Lazy<string> _name = new(() => name);

        public string Name => _name.Value;
    }

    private sealed class Roll : ICommand<int>
    {
        private readonly Random _dice = new();

        public int Next() => _dice.Next();
    }

    private sealed record Describe(Type Kind) : ICommand<int>;
}
