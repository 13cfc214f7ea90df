using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore;
using static RaftActors.Sqlite.Tests.StandIn.ApplicationSpec;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>OpenTelemetry's spans and the durations in EF Core's log come from the events of its diagnostic source.</summary>
public sealed class CommandEventsSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(50);

    private static readonly Dictionary<string, Action<Garden>> Changes = new()
    {
        ["one row"] = garden => garden.Add(new Bed()),
        ["generated keys"] = garden => garden.Add(new Bed { Plants = { new(), new() } }),
        ["no values to read"] = garden => garden.AddRange(new Bed { Id = 1 }, new Bed { Id = 2 }),
        ["a violation in the first row"] = garden => garden.AddRange(new Plant { BedId = 9 }, new Plant { BedId = 9 }),
        ["a violation in a later row"] = garden => garden.AddRange(new Bed(), new Plant { BedId = 9 }, new Plant { BedId = 9 }),
        ["a conflict in a later row"] = garden => garden.UpdateRange(new Bed(), new Plant { Id = 9, BedId = 9 }),
    };

    public static TheoryData<string, bool> Saves
    {
        get
        {
            TheoryData<string, bool> saves = [];
            foreach (string change in Changes.Keys)
            {
                saves.Add(change, false);
                saves.Add(change, true);
            }

            return saves;
        }
    }

    private DbContextOptions OnRaft => node.Options().UseRaft(DatabaseNode.Name).Options;

    [Theory]
    [MemberData(nameof(Saves))]
    public async Task Save_must_have_the_events_of_a_plain_file_and_wait_within_its_first_command(string change, bool isAsync)
    {
        await using DbConnection file = DatabaseNode.OpenPlain();
        await using Garden plain = await CreateAsync(new DbContextOptionsBuilder().UseSqlite(file).Options);
        using Recorder expected = new(plain);
        Exception? expectedFailure = await SaveAsync(plain);
        await using Garden garden = await CreateAsync();
        using Recorder actual = new(garden);

        Exception? failure = await WhileLockedAsync(actual.FirstCommand, () => SaveAsync(garden));

        Assert.Equal(expected.Commands, actual.Commands);
        Assert.Equal(expectedFailure?.GetType(), failure?.GetType());
        Assert.Equal(KeysOf(plain), KeysOf(garden));
        Assert.InRange(actual.FirstDuration, Wait, TimeSpan.MaxValue);

        Task<Exception?> SaveAsync(Garden context)
        {
            Changes[change](context);
            return Record.ExceptionAsync(() => isAsync ? context.SaveChangesAsync() : Task.FromResult(context.SaveChanges()));
        }

        static int[] KeysOf(Garden context) => [.. context.ChangeTracker.Entries<Bed>().Select(bed => bed.Entity.Id)];
    }

    [Fact]
    public async Task Raw_SQL_and_bulk_updates_must_wait_within_their_commands()
    {
        await using Garden garden = await CreateAsync();
        Func<Task<int>>[] writes =
            [() => garden.Database.ExecuteSqlAsync($"INSERT INTO Beds (Name) VALUES ('')"), () => garden.Beds.ExecuteDeleteAsync()];
        foreach (Func<Task<int>> write in writes)
        {
            using Recorder events = new(garden);

            Assert.Equal(1, await WhileLockedAsync(events.FirstCommand, write));

            Assert.InRange(events.FirstDuration, Wait, TimeSpan.MaxValue);
        }
    }

    [Fact]
    public async Task Transaction_must_report_its_wait_for_the_lock()
    {
        await using Garden garden = await CreateAsync();
        using Recorder events = new(garden);

        await using IDbContextTransaction transaction =
            await WhileLockedAsync(events.FirstTransaction, () => garden.Database.BeginTransactionAsync());

        Assert.InRange(events.All.OfType<TransactionEndEventData>().Single().Duration, Wait, TimeSpan.MaxValue);
    }

    [Fact]
    public async Task Save_that_gets_no_turn_must_fail_its_first_command_and_name_all_its_entries()
    {
        await using Garden garden = await CreateAsync();
        await using Garden holder = Open();
        await holder.Database.BeginTransactionAsync();
        garden.Database.SetCommandTimeout(1);
        garden.AddRange(new Bed(), new Bed());
        using Recorder events = new(garden);

        DbUpdateException failure = await Assert.ThrowsAsync<DbUpdateException>(() => garden.SaveChangesAsync());

        CommandErrorEventData error = Assert.Single(events.All.OfType<CommandErrorEventData>());
        Assert.Same(failure.InnerException, error.Exception);
        Assert.Equal(2, failure.Entries.Count);
        Assert.InRange(error.Duration, Wait, TimeSpan.MaxValue);
    }

    [Fact]
    public async Task Save_that_is_cancelled_while_it_waits_must_report_that_and_leave_nothing()
    {
        await using Garden garden = await CreateAsync();
        await using Garden holder = Open();
        await holder.Database.BeginTransactionAsync();
        garden.AddRange(new Bed(), new Bed());
        using Recorder events = new(garden);
        using CancellationTokenSource cancellation = new();

        Task save = garden.SaveChangesAsync(cancellation.Token);
        await events.FirstCommand;
        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => save);
        Assert.Single(events.All, data => data.EventId == RelationalEventId.CommandCanceled);
        Assert.Empty(garden.Beds);
    }

    // It returns a new context, because one that has found no listener does not look again for a second.
    private static async Task<Garden> CreateAsync(DbContextOptions options)
    {
        await using Garden creator = new(options);
        await creator.Database.EnsureDeletedAsync();
        await creator.Database.EnsureCreatedAsync();
        return new(options);
    }

    private Task<Garden> CreateAsync() => CreateAsync(OnRaft);

    private Garden Open() => new(OnRaft);

    /// <summary>Holds the write lock until the work has reported its start, and for longer than <see cref="Wait"/> afterwards.</summary>
    private async Task<T> WhileLockedAsync<T>(Task started, Func<Task<T>> work)
    {
        await using Garden holder = Open();
        await holder.Database.BeginTransactionAsync();
        Task<T> running = Task.Factory.StartNew(work, default, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
        await started.WaitAsync(TimeSpan.FromSeconds(15));
        await Task.Delay(2 * Wait);
        await holder.Database.RollbackTransactionAsync();
        return await running;
    }

    /// <summary>The events of one context.</summary>
    private sealed class Recorder : IObserver<KeyValuePair<string, object?>>, IDisposable
    {
        private readonly TaskCompletionSource _firstCommand = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _firstTransaction = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly DbContext _context;
        private readonly IDisposable _subscription;

        public Recorder(DbContext context)
        {
            _context = context;
            _subscription = ((DiagnosticListener)context.GetService<DiagnosticSource>()).Subscribe(this);
        }

        public ConcurrentQueue<DbContextEventData> All { get; } = [];

        /// <summary>The beginning and the end of each command, with its SQL.</summary>
        public ConcurrentQueue<string> Commands { get; } = [];

        public Task FirstCommand => _firstCommand.Task;

        public Task FirstTransaction => _firstTransaction.Task;

        public TimeSpan FirstDuration => All.OfType<CommandEndEventData>().First(IsEnd).Duration;

        public void OnNext(KeyValuePair<string, object?> value)
        {
            if (value.Value is not DbContextEventData data || data.Context != _context)
            {
                return;
            }

            All.Enqueue(data);
            if (data is CommandEventData command && (data.EventId == RelationalEventId.CommandExecuting || IsEnd(command)))
            {
                Commands.Enqueue($"{value.Key}: {command.Command.CommandText}");
                _firstCommand.TrySetResult();
            }
            else if (data.EventId == RelationalEventId.TransactionStarting)
            {
                _firstTransaction.TrySetResult();
            }
        }

        public void OnError(Exception error) => _firstCommand.TrySetException(error);

        public void OnCompleted() => _firstCommand.TrySetCanceled();

        public void Dispose() => _subscription.Dispose();

        private static bool IsEnd(CommandEventData data) => data is CommandExecutedEventData or CommandErrorEventData;
    }
}
