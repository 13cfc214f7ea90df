using System.Data.Common;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>
/// The databases in which the streams of one actor system keep journal and snapshots: prepared once, before the first stream opens them, so that one that would lose acknowledged writes, or belongs to
/// another process, is a clear line and not a failed journal. Thread-safe.
/// </summary>
internal sealed class StreamDatabases(ActorSystem system, RaftSettings settings)
{
    /// <summary>A node that has just stopped may still be closing its files.</summary>
    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _one = new(1, 1);
    private bool _ready;

    /// <summary>Checks that the journal is the right one for a member; to be used after <see cref="PrepareAsync"/> only.</summary>
    public StoredDataCheck StoredData { get; } = new(system, settings);

    /// <summary>The id of the journal plugin of streams; to be asked for after <see cref="PrepareAsync"/> only.</summary>
    public string JournalPlugin => SqlPlugin.IdForStreams(system.Settings.Config, settings.JournalPlugin, SqlPlugin.JournalKey);

    /// <summary>The same of their snapshot store.</summary>
    public string SnapshotPlugin => LogStores.SnapshotsOf(system.Settings.Config) == LogStores.AkkaLocalSnapshots
        ? LogStores.SyncedLocalSnapshots
        : SqlPlugin.IdForStreams(system.Settings.Config, settings.SnapshotPlugin, SqlPlugin.SnapshotStoreKey);

    private IEnumerable<SqlPlugin> Plugins => new[]
    {
        SqlPlugin.Find(system.Settings.Config, settings.JournalPlugin, SqlPlugin.JournalKey),
        SqlPlugin.Find(system.Settings.Config, settings.SnapshotPlugin, SqlPlugin.SnapshotStoreKey),
    }.OfType<SqlPlugin>();

    /// <summary>Does nothing when it has succeeded before, and completes at once when there is no database.</summary>
    /// <exception cref="DatabaseUnusableException">A database cannot be used; names it and says why.</exception>
    public async ValueTask PrepareAsync(CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _ready))
        {
            return;
        }

        await _one.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (_ready)
            {
                return;
            }

            HashSet<string> done = new(StringComparer.Ordinal);
            foreach (SqlPlugin plugin in Plugins)
            {
                if (done.Add(plugin.StreamsConnection))
                {
                    await PrepareOneAsync(plugin, cancellationToken).ConfigureAwait(false);
                }

                plugin.AddTo(system);
            }

            Volatile.Write(ref _ready, true);
        }
        finally
        {
            _one.Release();
        }
    }

    private async Task PrepareOneAsync(SqlPlugin plugin, CancellationToken cancellationToken)
    {
        try
        {
            if (plugin.IsPostgreSql)
            {
                await PostgreSqlCheck.RunAsync(plugin, cancellationToken).ConfigureAwait(false);
            }
            else if (SqliteDatabase.FileOf(plugin.Connection) is { } file)
            {
                SqliteFileLock held = await LockAsync(file, cancellationToken).ConfigureAwait(false);
                system.RegisterOnTermination(held.Dispose);
                await SqliteCheck.RunAsync(plugin, file, cancellationToken).ConfigureAwait(false);
                SqliteDatabase.Restrict(file);
            }
        }
        catch (Exception e) when (e is DbException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            throw new DatabaseUnusableException($"The database of {plugin.Path}.connection-string cannot be used: {StorageTrouble.Say(e)}", e);
        }
    }

    private static async Task<SqliteFileLock> LockAsync(string file, CancellationToken cancellationToken)
    {
        SqliteDatabase.CreateFolderOf(file);
        for (TimeSpan waited = TimeSpan.Zero; ; waited += LockRetry)
        {
            try
            {
                return SqliteFileLock.Take(file);
            }
            catch (DatabaseInUseException) when (waited < LockTimeout)
            {
                await Task.Delay(LockRetry, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
