using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Leads from a connection to its database. It starts the stream if the host has not, and waits for its first leader.
/// </summary>
internal sealed class DatabaseSource(ActorSystem system, string name, HostedStreams.Started hosted)
{
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, DatabaseSource>> ByName = [];
    private static readonly ConditionalWeakTable<StreamLink, DatabaseClient> Clients = [];
    private static readonly ConditionalWeakTable<ActorSystem, StartupLock> StartupLocks = [];
    private static readonly AsyncLocal<DatabaseSource?> Chosen = new();
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Attempt = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReportEvery = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DeploymentDoubt = TimeSpan.FromSeconds(3);

    [ThreadStatic]
    private static bool _isCreatingSystem;

    public ILoggingAdapter Log => Logging.GetLogger(system, typeof(DatabaseClient));

    public RaftStreams Node => RaftStreams.Get(system);

    public MigrationHolds Holds => MigrationHolds.Of(system);

    private string Name => name;

    private bool IsHostStarting => hosted.HostStarted is { CanBeCanceled: true, IsCancellationRequested: false };

    public static DatabaseSource Of(RaftStream stream, ActorSystem system) =>
        new(system, DatabaseClient.NameOf(stream), new(Task.FromResult(stream), default, default));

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

        return In(SystemOf(services, name) ?? throw (services is null ? NotFound(name) : NotDeclared(name)), name);
    }

    /// <summary>For the rest of the calling asynchronous method, code that knows only the name means this database.</summary>
    public void Choose() => Chosen.Value = this;

    /// <summary>Before the host has started, this also waits for the <see cref="StartupLock"/>, if the application has one.</summary>
    /// <param name="call">The call that needs the database.</param>
    /// <param name="isMigration">It waits without a limit, as does a host that has not started: its peers may start later.</param>
    public async ValueTask<DatabaseClient> ConnectAsync(Call call, bool isMigration)
    {
        call = isMigration || IsHostStarting ? call.Restart(Call.Unlimited) : call;
        StartupLock? startup = PrepareStartup();
        using IDisposable? waiting = startup?.BeginCall();
        DatabaseClient client = await ClientAsync(call).ConfigureAwait(false);
        if (client.HasStopped && hosted.Successor?.Invoke() is { } successor)
        {
            return await In(successor, name).ConnectAsync(call, isMigration).ConfigureAwait(false);
        }

        startup?.Needed = client;
        if (!client.HasAnswered || isMigration)
        {
            await AwaitAnswerAsync(client, call, givesUp: static () => false).ConfigureAwait(false);
        }

        if (startup is { IsActive: true } && !OwnDatabases.Contains(name))
        {
            client.Startup = startup;
            await startup.EnterAsync(client, call).ConfigureAwait(false);
        }

        return client;
    }

    /// <summary>
    /// For one of the <see cref="OwnDatabases"/>: waits without a limit for a majority. Null if a rolling deployment is adding the database
    /// to a cluster that serves. It is founded only with the last node, so the earlier ones must start without it.
    /// </summary>
    public async ValueTask<DatabaseClient?> ConnectUnlessDeployingAsync(Call call)
    {
        call = call.Restart(Call.Unlimited);
        StartAllDatabases();
        DatabaseClient client = await ClientAsync(call).ConfigureAwait(false);
        TimeSpan? deployingSince = null;
        return await AwaitAnswerAsync(client, call, IsDeploying).ConfigureAwait(false) ? client : null;

        // In a new cluster, one stream may get its first leader a little later than the others.
        bool IsDeploying()
        {
            bool othersServe = RaftStreams.Get(system).All.Any(static other => other.Link.Status.Leader is { Leader.IsNone: false });
            deployingSince = client.Link.Status.AwaitsRollout && othersServe ? deployingSince ?? call.Elapsed : null;
            return call.Elapsed - deployingSince >= DeploymentDoubt;
        }
    }

    /// <summary>Waits only until the stream has started.</summary>
    public async ValueTask<DatabaseClient> ClientAsync(Call call)
    {
        RaftStream stream = await call.WaitAsync(hosted.Stream, call.Left).ConfigureAwait(false)
            ? await hosted.Stream.ConfigureAwait(false)
            : throw Failures.ReadEnded("the stream has not started yet");
        DatabaseClient client = Clients.GetOrAdd(stream.Link, static (_, of) => new(of.stream, of.system), (stream, system));
        stream.Link.BeforeShutdown ??= client.CloseAsync;
        return client;
    }

    /// <summary>Tells operators why the host has not started its other streams; null when this database is no longer the cause.</summary>
    public void NoteWait(string? reason) => Node.Environment.Absent.SetWait(name, IsHostStarting ? reason : null);

    public void ThrowIfStopping()
    {
        if (IsStopping())
        {
            throw new OperationCanceledException(hosted.HostStopping);
        }
    }

    /// <inheritdoc cref="HostedStreams.Started.FirstKeyIn"/>
    public HostedStreams.IFirstKey? FirstKeyIn(Type context) =>
        system.WhenTerminated.IsCompleted ? null : hosted.FirstKeyIn?.Invoke(context);

    private static DatabaseSource In(ActorSystem system, string name) =>
        ByName.GetValue(system, static _ => new(StringComparer.Ordinal)).GetOrAdd(
            name, static (name, system) => new(system, name, HostedStreams.Start(system, name) ?? throw NotDeclared(name)), system);

    // An exception in start-up code would end the process before its member has fetched the state, or has been told to skip.
    private static bool MayPass(ReadFailed failure, DatabaseClient client) =>
        failure.CanRetry || (failure.IsMemberStopped && client.Link.Status.IsStopRepairable && !client.HasStopped);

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

    private static InvalidOperationException NotDeclared(string name) => new(
        $"The database \"{name}\" is not declared. Call Services.AddRaftDatabase(\"{name}\"), or add it in AddAkka: "
        + $"akka.WithRaft(...).WithRaftStream<RaftDatabase>(\"{name}\").");

    private static InvalidOperationException NotFound(string name) => new(
        $"No node in this process has the database \"{name}\": it is not declared with AddRaftDatabase or with "
        + $"WithRaftStream<RaftDatabase>(\"{name}\") in AddAkka, or its host has stopped, or is not built yet. Before Build, and without "
        + "AddRaftDatabase, the first use needs the application's services: get the "
        + "context from Services.BuildServiceProvider(), or move this code after Build. In a program that is not built from C# with the "
        + "package RaftActors.Hosting, call app.Services.GetRequiredService<ActorSystem>() first.");

    /// <summary>
    /// Null if the host has started, or has no start-up lock. EF Core's tools never start the host, and run no start-up code.
    /// </summary>
    private StartupLock? PrepareStartup()
    {
        if (!IsHostStarting || !hosted.Declared.ContainsKey(OwnDatabases.Startup) || EF.IsDesignTime)
        {
            return null;
        }

        StartAllDatabases();
        return StartupLocks.GetValue(system, _ => new(In(system, OwnDatabases.Startup), hosted, Log));
    }

    /// <summary>The node with the start-up lock may need any database, whose founding or majority needs the nodes that wait.</summary>
    private void StartAllDatabases()
    {
        foreach ((string declared, Type stateMachine) in hosted.Declared)
        {
            if (stateMachine.IsAssignableTo(typeof(RaftDatabase)))
            {
                _ = In(system, declared);
            }
        }
    }

    /// <summary>Reads once. A call without a limit repeats that until it succeeds, or the result is false because it gives up.</summary>
    private async ValueTask<bool> AwaitAnswerAsync(DatabaseClient client, Call call, Func<bool> givesUp)
    {
        TimeSpan reportAt = Attempt;
        while (!givesUp())
        {
            try
            {
                (await client.OpenViewAsync(call.Limit == Call.Unlimited ? call.Restart(Attempt) : call).ConfigureAwait(false)).Return();
                EndWait();
                return true;
            }
            catch (QueryFailedException e) when (MayPass(e.Answer, client) && call.Limit == Call.Unlimited && !IsStopping())
            {
                if (call.Elapsed >= reportAt)
                {
                    StoreQueryLogLines.AwaitsDatabase(client.Log, client.Name, e.Answer.Reason);
                    NoteWait(e.Answer.Reason);
                    reportAt = call.Elapsed + ReportEvery;
                }

                await call.PauseAsync(Pause).ConfigureAwait(false);
            }
        }

        EndWait();
        return false;

        void EndWait()
        {
            if (reportAt > Attempt)
            {
                NoteWait(null);
            }
        }
    }

    private bool IsStopping() => hosted.HostStopping.IsCancellationRequested || system.WhenTerminated.IsCompleted;
}
