using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Leads from a context's options to its database. It starts the stream if the host has not, and waits for its first leader.
/// </summary>
internal sealed class DatabaseSource(ActorSystem system, HostedStreams.Started hosted)
{
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, DatabaseSource>> ByName = [];
    private static readonly ConditionalWeakTable<StreamLink, DatabaseClient> Clients = [];
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Attempt = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReportEvery = TimeSpan.FromSeconds(10);

    [ThreadStatic]
    private static bool _isCreatingSystem;

    private bool IsHostStarting => hosted.HostStarted is { CanBeCanceled: true, IsCancellationRequested: false };

    public static DatabaseSource Of(RaftStream stream, ActorSystem system) => new(system, new(Task.FromResult(stream), default, default));

    /// <exception cref="InvalidOperationException">The application does not have that stream.</exception>
    public static DatabaseSource Find(IServiceProvider? services, string name)
    {
        if (EF.IsDesignTime)
        {
            throw new InvalidOperationException(
                "EF Core's tools do not connect to a replicated database. Call Database.MigrateAsync() when the application starts, and "
                + "run 'migrations remove' with --force, or 'migrations list' with --no-connect.");
        }

        ActorSystem system = SystemOf(services ?? throw new InvalidOperationException(
            $"UseRaft(\"{name}\") needs the application's services. Get the context from AddDbContext or AddDbContextFactory, or call "
            + "UseApplicationServiceProvider on its options.")) ?? throw NotDeclared(name);
        return ByName.GetValue(system, static _ => new(StringComparer.Ordinal)).GetOrAdd(
            name, static (name, system) => new(system, HostedStreams.Start(system, name) ?? throw NotDeclared(name)), system);
    }

    /// <param name="call">The call that needs the database.</param>
    /// <param name="isMigration">It waits without a limit, as does a host that has not started: its peers may start later.</param>
    public async ValueTask<DatabaseClient> ConnectAsync(Call call, bool isMigration)
    {
        call = isMigration || IsHostStarting ? call.Restart(Call.Unlimited) : call;
        RaftStream stream = await call.WaitAsync(hosted.Stream, call.Left).ConfigureAwait(false)
            ? await hosted.Stream.ConfigureAwait(false)
            : throw Failures.ReadEnded("the stream has not started yet");
        DatabaseClient client = Clients.GetOrAdd(stream.Link, static (_, of) => new(of.stream, of.system), (stream, system));
        for (TimeSpan reportAt = Attempt; !client.HasAnswered || isMigration;)
        {
            try
            {
                (await client.OpenViewAsync(call.Limit == Call.Unlimited ? call.Restart(Attempt) : call).ConfigureAwait(false)).Return();
                break;
            }
            catch (QueryFailedException e) when (MayPass(e.Answer, client) && call.Limit == Call.Unlimited && !IsStopping())
            {
                if (call.Elapsed >= reportAt)
                {
                    StoreQueryLogLines.AwaitsDatabase(client.Log, client.Name, e.Answer.Reason);
                    reportAt = call.Elapsed + ReportEvery;
                }

                await call.PauseAsync(Pause).ConfigureAwait(false);
            }
        }

        return client;
    }

    /// <inheritdoc cref="HostedStreams.Started.FirstKeyIn"/>
    public HostedStreams.IFirstKey? FirstKeyIn(Type context) => hosted.FirstKeyIn?.Invoke(context);

    // An exception in start-up code would end the process before its member has fetched the state, or has been told to skip.
    private static bool MayPass(ReadFailed failure, DatabaseClient client) =>
        failure.CanRetry || (failure.IsMemberStopped && client.Link.Status.IsStopRepairable && !client.HasStopped);

    private static ActorSystem? SystemOf(IServiceProvider services)
    {
        if (_isCreatingSystem)
        {
            throw new InvalidOperationException("The database cannot be used within the callback of AddAkka, which configures its node.");
        }

        _isCreatingSystem = true;
        try
        {
            return HostedStreams.SystemOf(services);
        }
        finally
        {
            _isCreatingSystem = false;
        }
    }

    private static InvalidOperationException NotDeclared(string name) => new(
        $"UseRaft(\"{name}\") names no stream. Add it in AddAkka: akka.WithRaft(...).WithRaftStream<RaftDatabase>(\"{name}\").");

    private bool IsStopping() => hosted.HostStopping.IsCancellationRequested || system.WhenTerminated.IsCompleted;
}
