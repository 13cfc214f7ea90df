using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Resolves a database's name to its <see cref="DatabaseClient"/>, for the connections of one actor system. It starts the stream if the
/// host has not, and waits for the stream's first leader.
/// </summary>
internal sealed class DatabaseSource(ActorSystem system, string name, HostedStreams.Started hosted)
{
    /// <summary>
    /// The cached <c>DatabaseSource</c> objects, which connect to a database, for each actor system and database name. The table does not
    /// keep a system alive.
    /// </summary>
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, DatabaseSource>> ByName = [];

    /// <summary>The one client of each local member. All sources of a database share it, and so share one write lock.</summary>
    private static readonly ConditionalWeakTable<StreamLink, DatabaseClient> Clients = [];

    /// <summary>
    /// The one start-up lock of each application, which all its databases share, and which outlasts a node that start-up code has started.
    /// </summary>
    private static readonly ConditionalWeakTable<HostPhase, StartupLock> StartupLocks = [];

    /// <summary>
    /// The source that <see cref="Choose"/> has selected for the current asynchronous flow; null if none. A connection that has only a name
    /// uses it, instead of searching the hosts of the process.
    /// </summary>
    private static readonly AsyncLocal<DatabaseSource?> Chosen = new();

    /// <summary>The pause between two test reads while a database does not answer yet.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The timeout of each test read, which probes whether the database serves yet, for a call that itself waits without a limit. A wait is
    /// first logged after this time.
    /// </summary>
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How often a continuing wait for the database is logged.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a database must seem to lack its majority only because a rolling deployment is adding it, before a node starts without it.
    /// In a new cluster, one stream may just get its first leader a little later than the others.
    /// </summary>
    private static readonly TimeSpan RolloutGracePeriod = TimeSpan.FromSeconds(3);

    /// <summary>
    /// True while this thread looks up the actor system, which may create it and run the callback of AddAkka. It detects a use of the
    /// database from within that callback.
    /// </summary>
    [ThreadStatic]
    private static bool _isCreatingSystem;

    public ILoggingAdapter Log => Logging.GetLogger(system, typeof(DatabaseClient));

    /// <summary>The registry of all Raft streams on this node.</summary>
    public RaftStreams Node => RaftStreams.Get(system);

    /// <summary>The migrations that a restore has undone, and that this node must not repeat until an operator releases them.</summary>
    public MigrationHolds Holds => MigrationHolds.Of(system);

    /// <summary>The keywords that the database's declaration asks of each connection.</summary>
    public ConnectionKeywords Keywords { get; } =
        system.Settings.Setup.Get<DeclaredKeywords>() is { HasValue: true } all ? all.Value.ByDatabase.GetValueOrDefault(name) : default;

    /// <summary>True if start-up code has started this node, so that the host's own will replace it.</summary>
    public bool IsEarly => hosted.IsEarly?.Invoke() == true;

    /// <summary>The source of the same database on the node that replaces this one; null if there is none.</summary>
    public DatabaseSource? Successor => hosted.Successor?.Invoke() is { } successor ? GetOrStart(successor, name) : null;

    private string Name => name;

    private HostedStreams.Started Hosted => hosted;

    /// <summary>True if the stream belongs to a .NET host that has not finished starting, so the caller counts as start-up code.</summary>
    private bool IsHostStarting => hosted.HostStarted is { CanBeCanceled: true, IsCancellationRequested: false };

    /// <summary>
    /// Creates the source for a stream that runs already, such as a catalog's tenant. It shares the start-up lock if its node has one.
    /// </summary>
    public static DatabaseSource Of(RaftStream stream, ActorSystem system)
    {
        HostedStreams.Started started = TryGetOrStart(system, OwnDatabases.Startup)?.Hosted is { } host
            ? host with { Stream = Task.FromResult(stream), FirstKeyIn = null, Successor = null }
            : new(Task.FromResult(stream), default, default);
        return new(system, DatabaseClient.NameOf(stream), started);
    }

    /// <summary>Finds the source of a declared database by its name, and starts its stream if that is not running yet.</summary>
    /// <param name="services">The application's services; null to look for the database in all hosts of this process.</param>
    /// <param name="name">The database's name.</param>
    /// <exception cref="InvalidOperationException">No host has that stream, or it is unclear which one is meant.</exception>
    public static DatabaseSource Find(IServiceProvider? services, string name)
    {
        if (EF.IsDesignTime && HostedStreams.IsDevelopmentNode?.Invoke(services, name) != true)
        {
            throw new InvalidOperationException(
                "EF Core's tools connect only to the development node of AddRaftDatabase. Call Database.MigrateAsync() when the "
                + "application starts, and run 'migrations remove' with --force, or 'migrations list' with --no-connect. They also run the "
                + "code before Build, which must then leave the database alone: check EF.IsDesignTime there.");
        }

        if (services is null && Chosen.Value is { } chosen && chosen.Name == name)
        {
            return chosen;
        }

        if (SystemOf(services, name) is not { } system)
        {
            throw services is null ? NotFound(name) : NotDeclared(name);
        }

        return GetOrStart(system, name);
    }

    /// <summary>
    /// Makes this the database that a lookup by name alone finds, for the rest of the calling asynchronous method. Several hosts in one
    /// process may have databases of the same name.
    /// </summary>
    public void Choose() => Chosen.Value = this;

    /// <summary>
    /// Returns the database's client once the database has answered a read. For start-up code, this also waits for the
    /// <see cref="StartupLock"/>, if the application has one. If the node was replaced, it connects to the successor.
    /// </summary>
    /// <param name="call">The call that needs the database.</param>
    /// <param name="isMigration">
    /// True waits without a timeout, as does any call of start-up code: the peers may start later.
    /// </param>
    public async ValueTask<DatabaseClient> ConnectAsync(CallContext call, bool isMigration)
    {
        StartupLock? startup = PrepareStartup();
        call = isMigration || IsHostStarting || startup is not null ? call.Restart(CallContext.Unlimited) : call;
        using IDisposable? waiting = startup?.BeginCall();
        DatabaseClient client = await ClientAsync(call).ConfigureAwait(false);
        if (client.HasStopped && Successor is { } successor)
        {
            return await successor.ConnectAsync(call, isMigration).ConfigureAwait(false);
        }

        startup?.LastRequestedDatabase = client;
        if (!client.HasAnswered || isMigration)
        {
            await AwaitAnswerAsync(client, call, givesUp: static () => false).ConfigureAwait(false);
        }

        // Also for other callers, because start-up code may use their connection next, as in a pool of contexts.
        client.Startup = OwnDatabases.Contains(name) ? null : FindStartupLock();
        if (startup is { IsActive: true } && !OwnDatabases.Contains(name))
        {
            await startup.EnterAsync(GetOrStart(system, OwnDatabases.Startup), client, call).ConfigureAwait(false);
        }

        return client;
    }

    /// <summary>
    /// Connects to one of the library's <see cref="OwnDatabases"/> (that of the start-up lock, or of the data protection keys), and waits
    /// without a timeout for its majority. Returns null if a rolling deployment is adding that database to a cluster that serves. It is
    /// founded only with the last node, so the earlier ones must start without it.
    /// </summary>
    public async ValueTask<DatabaseClient?> ConnectUnlessDeployingAsync(CallContext call)
    {
        call = call.Restart(CallContext.Unlimited);
        StartAllDatabases();
        DatabaseClient client = await ClientAsync(call).ConfigureAwait(false);
        TimeSpan? deployingSince = null;
        return await AwaitAnswerAsync(client, call, IsDeploying).ConfigureAwait(false) ? client : null;

        // In a new cluster, one stream may get its first leader a little later than the others.
        bool IsDeploying()
        {
            bool othersServe = RaftStreams.Get(system).All.Any(static other => other.Link.Status.Leader is { Leader.IsNone: false });
            if (!client.Link.Status.AwaitsRollout || !othersServe)
            {
                deployingSince = null;
                return false;
            }

            deployingSince ??= call.Elapsed;
            return call.Elapsed - deployingSince >= RolloutGracePeriod;
        }
    }

    /// <summary>
    /// Returns the database's client as soon as its stream has started; it may have no leader yet. The client is registered to give up its
    /// write lock before the member shuts down.
    /// </summary>
    public async ValueTask<DatabaseClient> ClientAsync(CallContext call)
    {
        if (!await call.WaitAsync(hosted.Stream, call.Remaining).ConfigureAwait(false))
        {
            throw Failures.ReadEnded("the stream has not started yet");
        }

        RaftStream stream = await hosted.Stream.ConfigureAwait(false);
        DatabaseClient client = Clients.GetOrAdd(stream.Link, static (_, of) => new(of.stream, of.system), (stream, system));
        stream.Link.BeforeShutdown ??= client.CloseAsync;
        return client;
    }

    /// <summary>
    /// Publishes why the application's start-up code waits for this database, so that operators see why the host has not started its other
    /// streams. Null clears the reason, as does any call after the host has started.
    /// </summary>
    public void NoteWait(string? reason) => Node.Environment.Absent.SetWait(name, IsHostStarting ? reason : null);

    /// <summary>Returns the token that is cancelled when the host is told to stop.</summary>
    public CancellationToken HostStoppingToken() => hosted.HostStopping;

    /// <summary>Cancels the caller's wait if the host is stopping, or the actor system has terminated.</summary>
    public void ThrowIfStopping()
    {
        if (IsStopping())
        {
            throw new OperationCanceledException(hosted.HostStopping);
        }
    }

    /// <summary>
    /// Returns the means to create the first data protection key, if the host stores its keys in this type of context. Returns null for
    /// other types, after the first call, and once the actor system has terminated.
    /// </summary>
    public HostedStreams.IFirstKey? FirstKeyIn(Type context) =>
        system.WhenTerminated.IsCompleted ? null : hosted.FirstKeyIn?.Invoke(context);

    /// <summary>
    /// Returns the cached source of a database in an actor system. The first call starts its stream, or throws if no such stream is
    /// declared.
    /// </summary>
    private static DatabaseSource GetOrStart(ActorSystem system, string name) => TryGetOrStart(system, name) ?? throw NotDeclared(name);

    /// <summary>As <see cref="GetOrStart"/>, but null if no such stream is declared.</summary>
    private static DatabaseSource? TryGetOrStart(ActorSystem system, string name)
    {
        ConcurrentDictionary<string, DatabaseSource> known = ByName.GetValue(system, static _ => new(StringComparer.Ordinal));
        if (known.TryGetValue(name, out DatabaseSource? source))
        {
            return source;
        }

        return HostedStreams.Start(system, name) is { } started ? known.GetOrAdd(name, new DatabaseSource(system, name, started)) : null;
    }

    /// <summary>
    /// True if a failed read is worth waiting out: it can be retried, or the member has stopped in a way that can be repaired while the
    /// process runs. An exception in start-up code would end the process before its member has fetched the state, or has been told to skip
    /// an entry.
    /// </summary>
    private static bool IsTransient(ReadFailed failure, DatabaseClient client) =>
        failure.CanRetry || (failure.IsMemberStopped && client.Link.Status.IsStopRepairable && !client.HasStopped);

    /// <summary>
    /// Returns the actor system that has the database, from the services or from the hosts of this process; null if there is none. The
    /// lookup may create the system, so it refuses a nested call from the callback of AddAkka.
    /// </summary>
    private static ActorSystem? SystemOf(IServiceProvider? services, string name)
    {
        if (_isCreatingSystem)
        {
            throw new InvalidOperationException("The database cannot be used within the callback of AddAkka, which configures its node.");
        }

        _isCreatingSystem = true;
        try
        {
            return HostedStreams.FindSystem(services, name);
        }
        finally
        {
            _isCreatingSystem = false;
        }
    }

    /// <summary>Creates the error for a database that the application's services do not declare.</summary>
    private static InvalidOperationException NotDeclared(string name) => new(
        $"The database \"{name}\" is not declared. Call Services.AddRaftDatabase(\"{name}\"), or add it in AddAkka: "
        + $"akka.WithRaft(...).WithRaftStream<RaftDatabase>(\"{name}\").");

    /// <summary>Creates the error for a database that was looked up without services, and that no host in this process has.</summary>
    private static InvalidOperationException NotFound(string name) => new(
        $"No node in this process has the database \"{name}\": it is not declared with AddRaftDatabase or with "
        + $"WithRaftStream<RaftDatabase>(\"{name}\") in AddAkka, or its host has stopped, or is not built yet. Before Build, and without "
        + "AddRaftDatabase, the first use needs the application's services: get the "
        + "context from Services.BuildServiceProvider(), or move this code after Build. In a program that is not built from C# with the "
        + "package RaftActors.Hosting, call app.Services.GetRequiredService<ActorSystem>() first.");

    /// <summary>
    /// Returns the application's start-up lock. Returns null if it has no such lock or no host, and under EF Core's tools, which never
    /// start the host and run no start-up code.
    /// </summary>
    private StartupLock? FindStartupLock() =>
        hosted is { Phase: { } phase, HostStarted.CanBeCanceled: true }
        && hosted.Declared.ContainsKey(OwnDatabases.Startup) && !EF.IsDesignTime
            ? StartupLocks.GetValue(phase, static phase => new(phase))
            : null;

    /// <summary>
    /// Returns the start-up lock if the calling code has to take it, after starting all databases that its holder may need; otherwise null.
    /// </summary>
    private StartupLock? PrepareStartup()
    {
        if (FindStartupLock() is not { IsActive: true } startup)
        {
            return null;
        }

        StartAllDatabases();
        return startup;
    }

    /// <summary>
    /// Starts the streams of all declared databases. The node that has the start-up lock may need any of them, and their founding or their
    /// majority needs the nodes that wait for that lock.
    /// </summary>
    private void StartAllDatabases()
    {
        foreach ((string declared, Type stateMachine) in hosted.Declared)
        {
            if (stateMachine.IsAssignableTo(typeof(RaftDatabase)))
            {
                _ = GetOrStart(system, declared);
            }
        }
    }

    /// <summary>
    /// Waits until the database answers a test read. A call with a timeout reads once. A call without one retries transient failures, and
    /// reports its wait. Returns true after a successful read, and false if <paramref name="givesUp"/> ends the wait.
    /// </summary>
    private async ValueTask<bool> AwaitAnswerAsync(DatabaseClient client, CallContext call, Func<bool> givesUp)
    {
        bool isUnlimited = call.Limit == CallContext.Unlimited;
        TimeSpan reportAt = AttemptTimeout;
        while (!givesUp())
        {
            try
            {
                CallContext attempt = isUnlimited ? call.Restart(AttemptTimeout) : call;
                ClientView view = await client.OpenViewAsync(attempt).ConfigureAwait(false);
                view.Return();
                EndWait();
                return true;
            }
            catch (QueryFailedException e) when (IsTransient(e.Answer, client) && isUnlimited && !IsStopping())
            {
                if (call.Elapsed >= reportAt)
                {
                    StoreQueryLogLines.AwaitsDatabase(client.Log, client.Name, e.Answer.Reason);
                    NoteWait(e.Answer.Reason);
                    reportAt = call.Elapsed + ReportInterval;
                }

                await call.PauseAsync(RetryDelay).ConfigureAwait(false);
            }
        }

        EndWait();
        return false;

        void EndWait()
        {
            if (reportAt > AttemptTimeout)
            {
                NoteWait(null);
            }
        }
    }

    /// <summary>True if the host has been told to stop, or the actor system has terminated.</summary>
    private bool IsStopping() => hosted.HostStopping.IsCancellationRequested || system.WhenTerminated.IsCompleted;
}
