using System.Data;
using Dapper;

namespace RaftActors.LifeCycle.Tests.Application;

internal sealed record Entries : IQuery<long[]>;

internal sealed record EntryCount : IQuery<int>;

/// <summary>Counts the entries on disk. Its handler uses only the connection, so it needs no second instance during a migration.</summary>
internal sealed record RowCount : IQuery<int>;

/// <summary>Counts the entries, and takes this long for it. Its handler throws if that is negative.</summary>
internal sealed record Report(int Seconds) : IQuery<int>;

/// <summary>A result of any size. Members compare its numbers, its enum and its code.</summary>
internal sealed record Receipt(int Place, byte[] Text, Terms Terms, DayOfWeek Due = DayOfWeek.Friday, string Code = "paid")
{
    public static byte[] TextOf(long number, int bytes)
    {
        byte[] text = new byte[bytes];
        new Random((int)number).NextBytes(text);
        return text;
    }
}

internal sealed record Booked(long Number, int Place) : IRaftEvent;

/// <summary>The event of a large command.</summary>
internal sealed record Attached(byte[] Attachment) : IRaftEvent;

/// <summary>Both builds are in this assembly, and so list all its events. Only a type argument can make one of them new.</summary>
internal sealed record Signed<T>(T? By) : IRaftEvent;

/// <summary>What both builds do: every command that takes effect adds its number to a list, and is answered with its place there.</summary>
internal abstract class Book(Build build, MemoryFault fault, Stalls stalls, Database database)
    : IAnswer<Entries, long[]>, IAnswer<EntryCount, int>, IAnswer<RowCount, int>, IAnswer<Report, int>
{
    /// <summary>The number in the changes of commands that never complete. No list and no event may have it.</summary>
    public const long Poison = 700_000_000;

    private const int LargeAttachment = 10_000;
    private const long HalfSecond = TimeSpan.TicksPerSecond / 2;

    private readonly IDbConnection _connection = database.Sql;

    public int StateMachineVersion => build.Version;

    /// <summary>Holds the list and the fees if the state is on disk.</summary>
    protected Database? Database { get; private set; }

    protected List<long> Numbers { get; set; } = [];

    /// <summary>Depends on the effective version, so the members' states differ if they disagree about it.</summary>
    protected long Fees { get; set; }

    /// <summary>One for each entry in memory.</summary>
    protected Dictionary<long, int> Users { get; set; } = [];

    /// <summary>A view of <see cref="Users"/> that is part of the state. It has to follow them after every snapshot and copy.</summary>
    protected ICollection<long> Names { get => field ??= Users.Keys; set; }

    /// <summary>A reminder with this number is due in eight seconds.</summary>
    public static bool HasLongTimer(long number) => number % 11 == 0 && number / 8 % 3 != 0;

    public long[] Answer(Entries query) => Database?.Numbers() ?? [.. Numbers];

    public int Answer(EntryCount query) => Database?.Count() ?? Numbers.Count;

    public int Answer(RowCount query) => _connection.ExecuteScalar<int>("SELECT count(*) FROM entries");

    public int Answer(Report query)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(query.Seconds);
        stalls.Reports++;
        stalls.Running++;
        try
        {
            for (int second = 0; second < query.Seconds; second++)
            {
                Database?.CountTo(1000);
                stalls.Block(TimeSpan.FromSeconds(1));
            }

            return Answer(new EntryCount());
        }
        finally
        {
            stalls.Running--;
        }
    }

    /// <summary>Not every kind of state has a migration, which would hide the other conditions of a finalization.</summary>
    protected void Migrate(int previous, int current)
    {
        Database?.OnVersionRaised(previous, current);

        // Every replay has to repeat this.
        Fees += Database is null ? current - previous : 0;
        if (build.Migration is var (version, run) && version == current && Answer(new EntryCount()) > 0)
        {
            // No query may see this, and a failure must not leave it behind.
            Numbers.Add(Poison);
            Database?.Add(Poison, 0, current);
            run(stalls);
            Database?.Remove(Poison);
            Numbers.Remove(Poison);
        }
    }

    protected Task SaveToAsync(Stream destination, CancellationToken token) =>
        NumberFile.WriteAsync([Fees, Numbers.Count, .. Numbers, .. Users.Keys, .. Users.Values], destination, stalls, token);

    protected async Task LoadFromAsync(Stream source, CancellationToken token)
    {
        long[] saved = await NumberFile.ReadAsync(source, token);
        int end = 2 + (int)saved[1];
        int users = (saved.Length - end) / 2;
        (Fees, Numbers) = (saved[0], [.. saved[2..end]]);
        Users = saved[end..^users].Zip(saved[^users..], (user, fee) => (user, (int)fee)).ToDictionary();
        Names = Users.Keys;
    }

    protected ulong Hash() => NumberFile.HashOf([Fees, Users.Count, .. Numbers]);

    protected void BeforeSave() => stalls.OnSave?.Invoke();

    protected IStateStore OpenDatabase(string directory) => new FaultyStore((Database = database).Open(directory), stalls);

    protected int Add(long number, IApplyContext context, (string, DateTimeOffset)? timer = null, bool cancelsSharedTimer = false)
    {
        if (build.IsBroken)
        {
            build.OnThrow?.Invoke(number);
            throw new InvalidOperationException("This build has a bug.");
        }

        if (fault.StrikesReplay(number))
        {
            Numbers.Add(number);
        }

        bool isDamaged = fault.Strikes(number);
        int fee = context.Version + build.Surcharge;
        if (Database is null)
        {
            Fees += fee;
            Numbers.Add(number);
            if (!isDamaged)
            {
                Users[number] = fee;
            }
        }

        // A view that has come loose from its dictionary gives the caller a false answer.
        int place = Database?.Add(number, isDamaged ? 1000 : fee, context.Version) ?? Numbers.Count + Names.Count - Users.Count;
        context.Emit(new Booked(number, place));
        stalls.Witness?.OnApplied(new(number, place, context.Id, context.Version, context.Now)
        {
            Timer = timer,
            CancelsSharedTimer = cancelsSharedTimer,
            Drawn = Database?.Drawn,
        });
        return place;
    }

    /// <summary>A state on disk keeps a small attachment until the next sale.</summary>
    protected Receipt Sell(long number, int bytes, byte[] attachment, object timer, IApplyContext context)
    {
        if (bytes < 0)
        {
            // A rejection takes these back.
            context.Schedule(Booking.SharedTimer, timer, TimeSpan.Zero);
            context.Emit(new Booked(Poison, 0));
            Database?.Add(Poison, 0, context.Version);
            stalls.Witness?.OnApplied(new(number, Place: 0, context.Id, context.Version, context.Now));
            throw new CommandRejectedException("It is sold out.");
        }

        bool isIntact = attachment.SequenceEqual(Receipt.TextOf(number, attachment.Length));
        Database?.ReplaceNote(attachment.Length < LargeAttachment ? attachment : []);
        int place = Add(isIntact ? number : Poison, context);
        if (attachment.Length >= LargeAttachment)
        {
            context.Emit(new Attached(attachment));
        }

        return new(place, Receipt.TextOf(number, bytes), Terms.Of(number));
    }

    /// <summary>Its number decides the delay, and whether it replaces or cancels the timer of another command.</summary>
    /// <param name="number">The timer's command carries its negative.</param>
    protected int SetReminder(long number, object command, IApplyContext context)
    {
        // Neighbours often share their key, and are due at once or at the same time.
        (string key, bool cancels) = (number / 4 % 2 == 0 ? Booking.SharedTimer : $"{number}", number % 8 == 4);
        long halfSeconds = HasLongTimer(number) ? 16 : number / 8 % 3 == 0 ? 0 : number / 2 % 7;
        DateTimeOffset due = context.Now.AddTicks((halfSeconds * HalfSecond) - (context.Now.Ticks % HalfSecond));
        context.Schedule(key, command, due.AddSeconds(-1));
        context.Schedule($"{number}/cancelled", command, TimeSpan.Zero);
        context.Cancel($"{number}/cancelled");
        context.Schedule(key, command, due);
        context.Cancel(cancels ? Booking.SharedTimer : "unknown");
        return Add(number, context, (key, due), cancels);
    }

    protected int SetTimers(long number, int count, object command, IApplyContext context)
    {
        for (int i = 0; i <= count; i++)
        {
            context.Schedule($"{number}/{i}", command, TimeSpan.FromMilliseconds((number % 7 * 500) + (i * 300)));
        }

        // The last one must never fire.
        context.Cancel($"{number}/{count}");
        return Add(number, context);
    }

    protected int ChangeAndThrow(bool hasEndlessSql, object timer, IApplyContext context)
    {
        SetTimers(Poison, 1, timer, context);
        context.Cancel(Booking.SharedTimer);
        if (hasEndlessSql)
        {
            Database?.WriteForever();
        }

        throw new KeyNotFoundException("This handler has a bug.");
    }

    protected int ChangeAndHang(bool isDeadly, object timer, IApplyContext context)
    {
        int place = SetTimers(Poison, 1, timer, context);
        if (isDeadly)
        {
            stalls.KillProcess();
        }

        stalls.Block(Timeout.InfiniteTimeSpan);
        return place;
    }
}
