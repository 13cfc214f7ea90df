using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>State machines that are given a singleton. A negative payment is booked, and then throws.</summary>
internal static class SharedTills
{
    internal sealed record Pay(long Amount);

    internal interface IRepository<T>
    {
        IEnumerable<T> All { get; }

        void Add(T item);
    }

    internal sealed class Repository<T> : IRepository<T>
    {
        private readonly List<T> _items = [];

        public IEnumerable<T> All => _items;

        public void Add(T item) => _items.Add(item);
    }

    internal sealed class Book
    {
        private decimal _exact;
        private long _atomic;

        public string Printed => _exact.ToString(CultureInfo.InvariantCulture);

        public long Atomic => Interlocked.Read(ref _atomic);

        public ConcurrentDictionary<string, Book> Accounts { get; } = new();

        public long Balance { get; set; }

        public List<long> Lines { get; } = [];

        public ConcurrentDictionary<string, long> Cache { get; } = new();

        public Dictionary<string, long> Pots { get; } = new() { ["theirs"] = 293, ["ours"] = 0 };

        public Dictionary<string, List<long>> Pages { get; } = new() { ["a"] = [] };

        public Dictionary<long, long> ById { get; } = [];

        public HashSet<long> Seen { get; } = [];

        public (long Sum, int Count) Totals { get; set; }

        public Repository<Pay> Payments { get; } = new();

        public string? LastCall { get; set; }

        public long Calls { get; set; }

        public int Version { get; set; }

        public bool FailsMigration { get; set; }

        public long AddExact(long amount) => (long)(_exact += amount);

        public long AddAtomic(long amount) => Interlocked.Add(ref _atomic, amount);
    }

    /// <summary>Has neither results nor snapshots.</summary>
    internal class Silent(Book book) : IStateMachine<Pay, long>
    {
        public int StateMachineVersion => book.Version;

        protected Book Book => book;

        public long Apply(Pay command) => Check(command, book.Balance += command.Amount) * 0;

        public object? Query(object query) => book.Balance;

        public void OnVersionRaised(int previous, int current)
        {
            book.Balance *= 2;
            Check(new(book.FailsMigration ? -1 : 0), 0);
        }
    }

    internal class Saved(Book book) : Silent(book), ISnapshotOf<long>
    {
        public long Save() => Book.Balance;

        public void Load(long state) => Book.Balance = state;
    }

    /// <summary>Keeps its balance in its own field, so a second instance can answer reads during its migration.</summary>
    internal sealed class Unshared(int version) : IStateMachine<Pay, long>, ISnapshotOf<long>
    {
        private long _balance;

        public int StateMachineVersion => version;

        public long Apply(Pay command) => _balance += command.Amount;

        public object? Query(object query) => _balance;

        public void OnVersionRaised(int previous, int current) => _balance *= 2;

        public long Save() => _balance;

        public void Load(long state) => _balance = state;
    }

    internal sealed class Resetting : Saved
    {
        public Resetting(Book book)
            : base(book) => book.Balance = 0;
    }

    internal sealed class Merging(Book book) : Silent(book), ISnapshotOf<long>
    {
        public long Save() => Book.Balance;

        public void Load(long state) => Book.Balance += state;
    }

    internal sealed class Omitting(Book book) : Silent(book), ISnapshotOf<long>
    {
        public long Save() => 0;

        public void Load(long state)
        {
        }
    }

    internal sealed class Streamed(Book book) : Silent(book), IStreamedSnapshots
    {
        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(BitConverter.GetBytes(Book.Balance), cancellationToken).AsTask();

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] bytes = new byte[sizeof(long)];
            await source.ReadExactlyAsync(bytes, cancellationToken);
            Book.Balance = BitConverter.ToInt64(bytes);
        }
    }

    internal class Listed(Book book) : IStateMachine<Pay, long>
    {
        protected List<long> Lines { get; } = book.Lines;

        public long Apply(Pay command)
        {
            Lines.Add(command.Amount);
            return Check(command, 0);
        }

        public object? Query(object query) => Lines.Sum();
    }

    /// <summary>Saves the singleton's own list.</summary>
    internal sealed class Live(Book book) : Listed(book), ISnapshotOf<List<long>>
    {
        public List<long> Save() => Lines;

        public void Load(List<long> state)
        {
            Lines.Clear();
            Lines.AddRange(state);
        }
    }

    /// <summary>Reaches the singleton through a delegate, so only its results show it.</summary>
    internal sealed class Hidden(Book book) : IStateMachine<Pay, long>
    {
        private readonly Func<long, long> _add = amount => book.Balance += amount;

        public long Apply(Pay command) => Check(command, _add(command.Amount));

        public object? Query(object query) => _add(0);
    }

    /// <summary>Takes numbers from the singleton, so only the hash of its state shows it.</summary>
    internal sealed class Numbered(Book book) : IStateMachine<Pay, long>, ISnapshotOf<Dictionary<long, long>>
    {
        private Dictionary<long, long> _payments = [];

        public long Apply(Pay command) => Check(command, _payments[++book.Calls] = command.Amount);

        public object? Query(object query) => _payments.Values.Sum();

        public Dictionary<long, long> Save() => _payments;

        public void Load(Dictionary<long, long> state) => _payments = state;
    }

    /// <summary>Is correct: it uses the singleton for metrics, a cache and an option.</summary>
    internal sealed class Metered(Book book) : IStateMachine<Pay, long>
    {
        private long Balance { get; set; }

        public long Apply(Pay command)
        {
            book.Lines.Add(command.Amount);
            Balance += command.Amount * Rate($"{command}");
            return Check(command, 0);
        }

        public object? Query(object query) => Balance * Rate($"{query}");

        private long Rate(string key)
        {
            book.Calls++;
            return book.Cache.GetOrAdd(key, 1) + book.Version;
        }
    }

    internal sealed class Forgetful(Book book) : IStateMachine<Pay, long>, ISnapshotOf<long>
    {
        private long _balance;

        public long Apply(Pay command) => Check(command, _balance += command.Amount + book.Version) * 0;

        public object? Query(object query) => _balance;

        public long Save() => _balance;

        public void Load(long state)
        {
        }
    }

    /// <summary>Its query takes the address of a struct.</summary>
    internal sealed class Printing(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command) => Check(command, book.AddExact(command.Amount)) * 0;

        public object? Query(object query) => long.Parse(book.Printed, CultureInfo.InvariantCulture);
    }

    /// <summary>Its query passes the balance by reference.</summary>
    internal sealed class Atomic(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command) => Check(command, book.AddAtomic(command.Amount)) * 0;

        public object? Query(object query) => book.Atomic;
    }

    /// <summary>Its query may open the account too.</summary>
    internal sealed class Opening(Book book) : IStateMachine<Pay, long>
    {
        private Book Account => book.Accounts.GetOrAdd("a", _ => new());

        public long Apply(Pay command) => Check(command, Account.Balance += command.Amount) * 0;

        public object? Query(object query) => Account.Balance;
    }

    /// <summary>Only a replay tells its dictionary from a memo.</summary>
    internal sealed class Keyed(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command) => Check(command, book.Cache["a"] = book.Cache.GetOrAdd("a", 0) + command.Amount) * 0;

        public object? Query(object query) => book.Cache.GetOrAdd("a", 0);
    }

    /// <summary>Asks a service provider for the singleton.</summary>
    internal sealed class Locating(Book book) : IStateMachine<Pay, long>
    {
        private readonly IServiceProvider _services = new ServiceCollection().AddSingleton(book).BuildServiceProvider();

        public long Apply(Pay command) => Check(command, _services.GetRequiredService<Book>().Balance += command.Amount) * 0;

        public object? Query(object query) => _services.GetRequiredService<Book>().Balance;
    }

    /// <summary>Its query fills another list of the same type.</summary>
    internal sealed class Filtering(Book book) : Listed(book), IStateMachine<Pay, long>
    {
        public new object? Query(object query)
        {
            List<long> positive = [];
            positive.AddRange(Lines.Where(line => line > 0));
            return positive.Sum();
        }
    }

    /// <summary>Its balances only change places, after three payments of 100 and one of -7.</summary>
    internal sealed class Moving(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command) => Check(command, (book.Pots["ours"] += command.Amount) + (book.Pots["theirs"] -= command.Amount));

        public object? Query(object query) => book.Pots["ours"];
    }

    internal sealed class Nested(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command)
        {
            book.Pages["a"].Add(command.Amount);
            return Check(command, 0);
        }

        public object? Query(object query) => book.Pages["a"].Sum();
    }

    internal sealed class Tupled(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command) => Check(command, (book.Totals = (book.Totals.Sum + command.Amount, 1)).Count);

        public object? Query(object query) => book.Totals.Sum;
    }

    internal sealed class Generic(Book book) : IStateMachine<Pay, long>
    {
        public IRepository<Pay> Payments => book.Payments;

        public long Apply(Pay command)
        {
            Payments.Add(command);
            return Check(command, 0);
        }

        public object? Query(object query) => Payments.All.Sum(payment => payment.Amount);
    }

    /// <summary>Its query reads no field of the singleton itself.</summary>
    internal sealed class Serializing(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command) => Check(command, book.Balance += command.Amount) * 0;

        public object? Query(object query) => JsonSerializer.SerializeToElement(book).GetProperty(nameof(Book.Balance)).GetInt64();
    }

    internal sealed class Deferred(Book book) : IStateMachine<Pay, long>
    {
        private readonly Lazy<Book> _book = new(() => book);

        public long Apply(Pay command) => Check(command, _book.Value.Balance += command.Amount) * 0;

        public object? Query(object query) => _book.Value.Balance;
    }

    /// <summary>Its query fills another dictionary of the same type.</summary>
    internal sealed class Copying(Book book) : IStateMachine<Pay, long>
    {
        public long Apply(Pay command) => Check(command, book.ById[book.ById.Count] = command.Amount);

        public object? Query(object query) => new Dictionary<long, long>(book.ById) { [-1] = 0 }.Values.Sum();
    }

    /// <summary>No query uses the singleton, but a replay takes every payment for a duplicate.</summary>
    internal sealed class Deduplicating(Book book) : IStateMachine<Pay, long>
    {
        private long _count;
        private long _balance;

        public long Apply(Pay command) => Check(command, _balance += book.Seen.Add(++_count) ? command.Amount : 0) * 0;

        public object? Query(object query) => _balance;
    }

    /// <summary>The same mistake, but the replay makes its small state large.</summary>
    internal sealed class Swelling(Book book) : IStateMachine<Pay, long>
    {
        private readonly List<long> _payments = [];
        private long _count;

        public long Apply(Pay command)
        {
            _payments.AddRange(Enumerable.Repeat(command.Amount, book.Seen.Add(++_count) ? 1 : 5000));
            return Check(command, 0);
        }

        public object? Query(object query) => _payments.Sum();
    }

    /// <summary>The same mistake, but the failed command overwrites the evidence. A payment of nothing is ignored.</summary>
    internal class Overwriting(Book book) : IStateMachine<Pay, long>
    {
        protected long Balance { get; set; }

        public long Apply(Pay command) =>
            Check(command, Balance += command.Amount < 0 ? -1 - Balance : IsNew(command) ? command.Amount : 0) * 0;

        public object? Query(object query) => Balance;

        private bool IsNew(Pay command) => command.Amount > 0 && book.Seen.Add(Balance);
    }

    internal sealed class OverwritingSaved(Book book) : Overwriting(book), ISnapshotOf<long>
    {
        public long Save() => Balance;

        public void Load(long state) => Balance = state;
    }

    internal sealed class OverwritingHashed(Book book) : Overwriting(book), IStateMachine<Pay, long>
    {
        public ulong StateHash() => (ulong)Balance;
    }

    /// <summary>The same mistake with a hash, and with an account that a query may open too.</summary>
    internal sealed class Hashed(Book book) : IStateMachine<Pay, long>
    {
        private readonly ConcurrentDictionary<string, Purse> _accounts = new();
        private long _count;

        private Purse Account => _accounts.GetOrAdd("a", _ => new());

        public long Apply(Pay command) => Check(command, Account.Balance += book.Seen.Add(++_count) ? command.Amount : 0) * 0;

        public object? Query(object query) => Account.Balance;

        public ulong StateHash() => (ulong)_accounts.Values.Sum(account => account.Balance);

        private sealed class Purse
        {
            public long Balance { get; set; }
        }
    }

    /// <summary>Is correct: it has a shared memo, and its items form cycles in a set whose order differs in each object.</summary>
    internal sealed class Cyclic(Book book) : IStateMachine<Pay, long>
    {
        private readonly ConcurrentDictionary<Link, bool> _links = new();

        public long Apply(Pay command)
        {
            Link link = new(book.Cache.GetOrAdd($"{command}", command.Amount), _links.Count);
            link.Next = new(0, -1) { Next = link };
            _links[link] = _links[link.Next] = true;
            return Check(command, 0);
        }

        public object? Query(object query) => _links.Keys.Sum(link => link.Amount);

        private sealed class Link(long amount, int number)
        {
            public long Amount => amount;

            public int Number => number;

            public Link? Next { get; set; }
        }
    }

    /// <summary>Takes its numbers from a static field that no query uses.</summary>
    internal sealed class StaticIds : IStateMachine<Pay, long>
    {
        private static long _last;
        private readonly Dictionary<long, long> _payments = [];

        public long Apply(Pay command) => Check(command, _payments[++_last] = command.Amount);

        public object? Query(object query) => _payments[1];
    }

    /// <summary>Is correct: the singleton only names the last call.</summary>
    internal sealed class Tracing(Book book) : IStateMachine<Pay, long>
    {
        private long _balance;

        public long Apply(Pay command) => Traced("command", Check(command, _balance += command.Amount));

        public object? Query(object query) => Traced("query", _balance);

        private long Traced(string call, long result)
        {
            book.LastCall = call;
            return result;
        }
    }

    /// <summary>Its fields differ in each replay, but it shares nothing that commands change.</summary>
    internal sealed class Stamping(Book book) : IStateMachine<Pay, long>
    {
        private readonly Dictionary<Guid, long> _payments = [];

        public long Apply(Pay command) => Check(command, _payments[Guid.NewGuid()] = command.Amount + book.Version);

        public object? Query(object query) => _payments.Values.Sum();
    }

    /// <summary>Is correct: it saves its whole state, and a query returns its metric.</summary>
    internal class Declared(Book book) : IStateMachine<Pay, long>, ISnapshotOf<long>
    {
        protected Book Book => book;

        protected long Balance { get; private set; }

        public virtual long Apply(Pay command)
        {
            book.Calls++;
            return Check(command, Balance += command.Amount);
        }

        public virtual object? Query(object query) => query is "calls" ? book.Calls : Balance;

        public long Save() => Balance;

        public void Load(long state) => Balance = state;
    }

    internal sealed class Logging(Book book) : Declared(book)
    {
        public override object? Query(object query)
        {
            TextWriter.Null.WriteLine(Book.Calls);
            return Balance;
        }
    }

    internal sealed class Invalidating(Book book) : Declared(book)
    {
        public override object? Query(object query) => Book.Cache.GetOrAdd($"{Book.Calls}", Balance);
    }

    internal sealed class Memoizing(Book book) : Declared(book)
    {
        private static readonly ConcurrentDictionary<long, long> Memo = new();

        public override long Apply(Pay command) => base.Apply(new(Memo.GetOrAdd(command.Amount, amount => amount)));

        public override object? Query(object query) => Balance + Memo.GetValueOrDefault(0);
    }

    /// <summary>Each type argument has a balance of its own.</summary>
    internal class Static<T> : IStateMachine<Pay, long>
    {
        protected static long Balance { get; set; }

        public long Apply(Pay command) => Check(command, Balance += command.Amount) * 0;

        public object? Query(object query) => Balance;
    }

    internal sealed class SavedStatic : Static<SavedStatic>, ISnapshotOf<long>
    {
        public long Save() => Balance;

        public void Load(long state) => Balance = state;
    }

    private static long Check(Pay command, long result) => command.Amount < 0 ? throw new InvalidOperationException("oops") : result;
}
