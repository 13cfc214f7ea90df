using RaftActors.Sqlite;

namespace RaftActors.Hosting.Tests.Health;

public sealed record Walk(string Place = "") : ICommand<bool>;

public sealed record Look(string Place = "") : IQuery<bool>;

/// <summary>An application without a state, all of whose parts pass <see cref="Obstacles"/>.</summary>
public class Course(Obstacles obstacles) : IStateMachine<Walk>, IApply<Walk, bool>, IAnswer<Look, bool>
{
    public int StateMachineVersion => 1;

    private Obstacles Obstacles => obstacles;

    public bool Apply(Walk command) =>
        command.Place == "closed" ? throw new CommandRejectedException("No.") : obstacles.Pass(command.Place);

    public bool Answer(Look query) => obstacles.Pass(query.Place);

    public sealed class InMemory(Obstacles obstacles) : Course(obstacles), ISnapshotOf<bool>
    {
        public bool Save() => Obstacles.Pass("snapshot");

        public void Load(bool state) => Obstacles.Pass("load");
    }

    public sealed class OnDisk(Obstacles obstacles) : Course(obstacles), IStateOnDisk
    {
        public IStateStore OpenStore(string directory) => Obstacles.IsAt("folder")
            ? throw new UnauthorizedAccessException("Access to the path is denied.", new IOException("Permission denied", 13))
            : new ObstructedStore(((IStateOnDisk)new NoTables()).OpenStore(directory), Obstacles);
    }

    public sealed class Reader(Obstacles obstacles) : IRaftReader<Walk>
    {
        public Task ReadAsync(AppliedCommand<Walk> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            obstacles.PassAsync("reader");
    }

    public sealed class Service(Obstacles obstacles) : ILeaderService
    {
        public async Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
        {
            while (true)
            {
                await obstacles.PassAsync("service");
                await Task.Delay(TimeSpan.FromMilliseconds(500), cancellationToken);
            }
        }
    }

    private sealed class NoTables : SqliteStateMachine
    {
        public override void OnVersionRaised(int previous, int current)
        {
        }
    }
}
