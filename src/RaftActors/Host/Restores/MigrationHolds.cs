using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Threads;

namespace RaftActors.Internal.Host.Restores;

/// <summary>The migrations that this node's latest restore has undone, and which of them its build waits for. Thread-safe.</summary>
internal sealed class MigrationHolds : IExtension
{
    private readonly Lock _gate = new();
    private readonly List<UndoneMigration> _awaited = [];
    private volatile UndoneMigration[] _undone = [];

    public static MigrationHolds Of(ActorSystem system) => system.WithExtension<MigrationHolds, Provider>();

    public IEnumerable<UndoneMigration> In(StreamId stream) => _undone.Where(migration => migration.Stream == stream.Value);

    /// <summary>The migration that the node holds back now, if any: start-up code waits for it, or finalization would run it.</summary>
    public UndoneMigration? FindHeld(RaftStreams streams)
    {
        lock (_gate)
        {
            if (_awaited is [var awaited, ..])
            {
                return awaited;
            }
        }

        return _undone is [] ? null : FindRepeated(streams).Select(static found => found.Migration).FirstOrDefault();
    }

    /// <summary>The undone migrations to a state machine version that the finalization of this node's build would repeat.</summary>
    public IEnumerable<(StreamLink Link, UndoneMigration Migration)> FindRepeated(RaftStreams streams) =>
        from link in streams.Links
        from undone in In(link.Id)
        let build = link.Gate.Node is null ? null : streams.Builds.Find(link)
        where build is { Migration.IsDecided: false }
        where (build.Finalized?.Build.Version ?? 0) < undone.Version && undone.Version <= build.Build.Version
        select (link, undone);

    /// <summary>Takes them over from the record of an earlier process. It blocks.</summary>
    public void Load(string? stateDirectory) => _undone = RestoreRecord.Read(stateDirectory).Undone;

    /// <summary>Replaces them, also for later processes.</summary>
    public async Task StoreAsync(string? stateDirectory, UndoneMigration[] undone)
    {
        if (!string.IsNullOrEmpty(stateDirectory) && undone.Length + _undone.Length > 0)
        {
            await OwnThread.Run(() => (RestoreRecord.Read(stateDirectory) with { Undone = undone }).Write(stateDirectory))
                .ConfigureAwait(false);
        }

        _undone = undone;
    }

    public Task AddAsync(string? stateDirectory, UndoneMigration[] undone) =>
        undone.Except(_undone).Any() ? StoreAsync(stateDirectory, [.. _undone.Union(undone)]) : Task.CompletedTask;

    /// <summary>Start-up code begins or ceases to wait for these.</summary>
    public void SetAwaited(UndoneMigration[] migrations, bool isAwaited)
    {
        lock (_gate)
        {
            _awaited.RemoveAll(migrations.Contains);
            _awaited.AddRange(isAwaited ? migrations : []);
        }
    }

    /// <summary>Lets start-up code repeat the migrations that it waits for. Returns their names.</summary>
    public async Task<string[]> ReleaseAwaitedAsync(string? stateDirectory)
    {
        UndoneMigration[] awaited;
        lock (_gate)
        {
            awaited = [.. _awaited];
        }

        await (awaited is [] ? Task.CompletedTask : StoreAsync(stateDirectory, [.. _undone.Except(awaited)])).ConfigureAwait(false);
        return [.. awaited.Select(static migration => migration.Name!)];
    }

    private sealed class Provider : ExtensionIdProvider<MigrationHolds>
    {
        public override MigrationHolds CreateExtension(ExtendedActorSystem system) => new();
    }
}
