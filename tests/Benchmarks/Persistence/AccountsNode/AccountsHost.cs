using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Peers;
using RaftActors;
using RaftActors.Protocol;

namespace Accounts;

/// <summary>The loads, which are the same for both plugins. Each is answered with JSON.</summary>
internal sealed class AccountsHost(ActorSystem system, IEventsByTagQuery? queries, RaftStream? member) : IMeasuredNode
{
    private const int Tags = 10;

    // As many as Akka recovers at once.
    private const int Fillers = 50;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly Dictionary<string, IActorRef> _accounts = [];
    private Projection? _projection;

    public Task<long> EntriesAsync() => throw new NotSupportedException();

    public Func<ValueTask> Writer(int bytes) => throw new NotSupportedException();

    public async Task<NodeState> StateAsync() => member is not null && await member.GetStatusAsync() is var status
        ? new(status.Role == Role.Leader, status.Term.Value, status.CommitIndex.Value, status.AppliedIndex.Value)
        : default;

    public Task<string>? AnswerAsync(string command) => command.Split(' ') switch
    {
        // Each actor has one command in flight. A tenth of them use the tag TAG-0.
        ["write", var name, var actors, var seconds, var tag] => WriteAsync(name, Count(actors), Number(seconds), tag),

        // All events have the tag TAG-0.
        ["pace", var name, var perSecond, var seconds, var tag] => PaceAsync(name, Number(perSecond), Number(seconds), tag),

        // Each of the accounts is started, gets its events and is stopped.
        ["fill", var name, var first, var accounts, var events] => FillAsync(name, Count(first), Count(accounts), Count(events)),

        // One account after the other. Fails unless each has that many events.
        ["recover", var name, var events, .. var numbers] => RecoverAsync(name, Count(events), numbers),
        ["follow", var tag] => FollowAsync(tag),

        // When the live query has had that many events: their latencies.
        ["followed", var events] => _projection!.FinishAsync(Count(events)),
        _ => null,
    } is { } answer ? ControlServer.ReportAsync(answer) : null;

    private static int Count(string word) => int.Parse(word, CultureInfo.InvariantCulture);

    private static double Number(string word) => double.Parse(word, CultureInfo.InvariantCulture);

    private IActorRef Start(string id) => system.ActorOf(Props.Create<Account>(id));

    private async Task<IActorRef[]> RunningAsync(string name, int count)
    {
        IActorRef[] accounts =
        [
            .. from number in Enumerable.Range(0, count)
               let id = $"{name}-{number}"
               select _accounts.GetValueOrDefault(id) ?? (_accounts[id] = Start(id)),
        ];
        await Task.WhenAll(accounts.Select(account => account.Ask<long>(new GetBalance(), Timeout)));
        return accounts;
    }

    private async Task<string> WriteAsync(string name, int actors, double seconds, string tag)
    {
        IActorRef[] accounts = await RunningAsync(name, actors);
        (int next, int followed) = (-1, 0);
        string result = await new Load(Client, seconds, 0).RunAsync(actors);
        return $"{result[..^1]},\"followed\":{followed}}}";

        Func<ValueTask> Client()
        {
            int number = Interlocked.Increment(ref next);
            Deposit deposit = new($"{tag}-{number % Tags}");
            return () =>
            {
                Interlocked.Add(ref followed, number % Tags == 0 ? 1 : 0);
                return new ValueTask(accounts[number].Ask<long>(deposit, Timeout));
            };
        }
    }

    private async Task<string> PaceAsync(string name, double perSecond, double seconds, string tag)
    {
        IActorRef[] accounts = await RunningAsync(name, 200);
        Deposit deposit = new($"{tag}-0");
        int next = 0;
        return await new FixedRateLoad(() => new(accounts[next++ % accounts.Length].Ask<long>(deposit, Timeout)), perSecond, seconds)
            .RunAsync();
    }

    private async Task<string> FillAsync(string name, int first, int accounts, int events)
    {
        LoadRecord record = new();
        await Parallel.ForAsync(first, first + accounts, new ParallelOptions { MaxDegreeOfParallelism = Fillers }, async (number, stop) =>
        {
            TimeSpan begin = record.Elapsed;
            IActorRef account = Start($"{name}-{number}");
            for (int left = events; left > 0; left -= 1000)
            {
                await account.Ask<long>(new Deposit($"{name}-{number % Tags}", Math.Min(left, 1000)), Timeout, stop);
            }

            system.Stop(account);
            record.Succeeded(begin);
        });
        return record.ToJson();
    }

    private async Task<string> RecoverAsync(string name, int events, string[] numbers)
    {
        LoadRecord record = new();
        foreach (string number in numbers)
        {
            TimeSpan begin = record.Elapsed;
            IActorRef account = Start($"{name}-{number}");
            long balance = await account.Ask<long>(new GetBalance(), Timeout);
            record.Succeeded(balance == events ? begin : throw new InvalidOperationException($"{name}-{number} has {balance} events."));
            system.Stop(account);
        }

        return record.ToJson();
    }

    private Task<string> FollowAsync(string tag)
    {
        _projection = new Projection(queries!.EventsByTag($"{tag}-0", Offset.NoOffset()), system);
        return Task.FromResult("{\"ops\":1}");
    }

    /// <summary>Measures the time from the creation of each event, just before Persist, to its arrival.</summary>
    private sealed class Projection
    {
        private readonly LoadRecord _record = new();
        private readonly UniqueKillSwitch _stop;
        private readonly Task _done;
        private int _count;

        public Projection(Source<EventEnvelope, Akka.NotUsed> events, ActorSystem system) => (_stop, _done) = events
            .ViaMaterialized(KillSwitches.Single<EventEnvelope>(), Keep.Right)
            .ToMaterialized(Sink.ForEach<EventEnvelope>(Note), Keep.Both)
            .Run(system.Materializer());

        /// <summary>Waits up to 5 s for that many events.</summary>
        public async Task<string> FinishAsync(int events)
        {
            long start = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(start).TotalSeconds < 5 && Volatile.Read(ref _count) < events && !_done.IsCompleted)
            {
                await Task.Delay(10);
            }

            _stop.Shutdown();
            await _done;

            // The others count with the time that they have waited at least.
            int delivered = _count;
            for (; _count < events; _count++)
            {
                _record.Succeeded(_record.Elapsed - Stopwatch.GetElapsedTime(start));
            }

            return $"{_record.ToJson()[..^1]},\"missed\":{events - delivered}}}";
        }

        private void Note(EventEnvelope envelope)
        {
            _record.Succeeded(_record.Elapsed - Stopwatch.GetElapsedTime(((Deposited)envelope.Event).CreatedAt));
            Interlocked.Increment(ref _count);
        }
    }
}
