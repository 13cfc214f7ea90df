using Dapper;
using Jobs;
using RaftActors.Tests.Shared;
using RaftApp;
using Reservations;
using Tickets;

namespace RaftActors.TestKit.Tests.Faults;

/// <summary>The check with faults gives no false alarm.</summary>
public sealed class CorrectMachinesSpec
{
    [Fact]
    public Task The_template_must_pass() => CheckAsync(
        () => new Stock(),
        [new Change("nails", 100), new Change("screws", 5), new Change("screws", -6), new Discontinue("screws")],
        new CountOf("nails"),
        new CountOf("screws"));

    [Fact]
    public Task The_tutorial_with_a_version_must_pass() =>
        CheckAsync(() => new BoxOffice(), [new Book("A1", "ann"), new Book("A1", "bob"), new Cancel("A1", "ann")], new SeatsOf("ann"));

    [Fact]
    public Task The_tutorial_in_SQLite_must_pass() =>
        CheckAsync(() => new Reviews(), [new Review("a", 5), new Review("a", 2), new Review("b", 9)], new RatingOf("a"));

    [Fact]
    public Task The_job_queue_must_pass() => CheckAsync(
        () => new JobQueue(), [new Enqueue("a", 1), new Enqueue("b", 2, 5), new Lease("w", 1), new Redrive(1)], new GetStats());

    [Fact]
    public Task The_reservations_must_pass() => CheckAsync(
        () => new Venue(), [new Reservations.Hold("A", "x", 60), new Buy("A", "x"), new Reservations.Hold("B", "y", 1)], new AllSeats());

    [Fact]
    public Task A_state_without_snapshots_and_a_query_that_throws_must_pass() => CheckAsync(() => new Sum(), [1, 2], "unsupported");

    [Fact]
    public Task A_timer_that_catches_up_on_every_second_must_pass() => CheckAsync(() => new Metronome(), [0L]);

    [Fact]
    public Task Snapshots_that_wait_for_other_threads_must_pass() => CheckAsync(() => new StreamedSum(), [1, 2]);

    [Fact]
    public Task A_state_that_has_moved_to_disk_must_pass() => CheckAsync(() => new MovedInvoices(), [1, 100]);

    [Fact]
    public Task A_command_that_needs_a_bound_serializer_must_pass() => StateMachineCheck.RunWithFaultsAsync(
        () => new Caller(),
        [new Opaque(() => 7)],
        seed: (ulong)TestSeed.Or(1),
        settings: $$"""
            akka.actor.serializers.opaque = "{{typeof(OpaqueSerializer).AssemblyQualifiedName}}"
            akka.actor.serialization-bindings { "{{typeof(Opaque).AssemblyQualifiedName}}" = opaque }
            """);

    private static async Task CheckAsync<TCommand, TResult>(
        Func<IStateMachine<TCommand, TResult>> create, TCommand[] commands, params object[] queries)
        where TCommand : notnull
    {
        foreach (int seed in TestSeed.Range(1, 1))
        {
            // A check runs three consecutive seeds.
            await StateMachineCheck.RunWithFaultsAsync(create, commands, queries, 3 * (ulong)seed);
        }
    }

    private sealed record Opaque(Func<byte> Value);

    private sealed class OpaqueSerializer(Akka.Actor.ExtendedActorSystem actors) : Akka.Serialization.Serializer(actors)
    {
        public override int Identifier => 9911;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => [((Opaque)obj).Value()];

        public override object FromBinary(byte[] bytes, Type type) => new Opaque(() => bytes[0]);
    }

    private sealed class Caller : IStateMachine<Opaque, int>
    {
        public int Apply(Opaque command) => command.Value();
    }

    internal class Sum : IStateMachine<int, long>
    {
        public long Total { get; protected set; } = 10;

        public long Apply(int command) => Total += command;
    }

    private sealed class StreamedSum : Sum, IStreamedSnapshots
    {
        public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            byte[] bytes = BitConverter.GetBytes(Total);
            await Task.Delay(5, cancellationToken);
            await destination.WriteAsync(bytes, cancellationToken);
        }

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] bytes = new byte[sizeof(long)];
            await source.ReadExactlyAsync(bytes, cancellationToken);
            await Task.Delay(5, cancellationToken);
            Total = BitConverter.ToInt64(bytes);
        }
    }

    /// <summary>A command is the time at which it was due, or 0 to start.</summary>
    private sealed class Metronome : ITimedStateMachine<long, int>
    {
        private int _beats;

        public int Apply(long command, IApplyContext context)
        {
            DateTimeOffset next = (command == 0 ? context.Now : new(command, TimeSpan.Zero)).AddSeconds(1);
            context.Schedule("beat", next.UtcTicks, next);
            return ++_beats;
        }
    }

    private sealed class MovedInvoices : Invoices, IMovedFrom<Sum>
    {
        public void Import(Sum machine) => Connection.Execute("UPDATE invoices SET amount = @Total", machine);
    }
}
