using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Hosting.Leaders;

/// <summary>Keeps one run of a leader service going for each matching stream that this node leads, unless it runs no jobs.</summary>
/// <remarks>It starts after all hosted services and stops before them, so the order of registration does not matter.</remarks>
internal sealed class LeaderServiceHost(ActorSystem system, IServiceScopeFactory scopes, LeaderServiceKey key, CatalogLink? catalog)
    : IHostedLifecycleService, IDisposable
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SlowStop = TimeSpan.FromSeconds(10);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(LeaderServiceHost));
    private readonly Lock _gate = new();
    private readonly Dictionary<StreamId, Run> _runs = [];
    private IActorRef? _listener;
    private bool _isStopped;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (key.Reader is { } reader)
        {
            catalog?.Readers.Add(reader);
        }

        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        RaftStreams streams = RaftStreams.Get(system);
        _listener = LeaderListener.Subscribe(system, changed =>
        {
            if (Matches(changed.Stream.Definition))
            {
                Update(streams, changed.Stream.Id);
            }
        });
        foreach (RaftStream stream in streams.All.Where(s => Matches(s.Definition)))
        {
            Update(streams, stream.Id);
        }

        if (!streams.All.Any(s => s.Definition.Name == key.Name))
        {
            LeaderLogLines.NoSuchStream(_log, key.Service.Name, key.Name);
        }

        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken) =>
        await CancelAllAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _ = CancelAllAsync();

    // Asked for each leadership, because a node that joins a rehearsal learns of that only after its start.
    private bool Matches(StreamDefinition stream) => !stream.RunsNoJobs && !stream.IsCatalog && (stream.Catalog ?? stream.Name) == key.Name;

    private Task CancelAllAsync()
    {
        lock (_gate)
        {
            _isStopped = true;
            _listener?.Tell(PoisonPill.Instance);
            _listener = null;
            foreach (Run run in _runs.Values)
            {
                run.Cancel();
            }

            return Task.WhenAll(_runs.Values.Select(run => run.Ended));
        }
    }

    private void Update(RaftStreams streams, StreamId id)
    {
        lock (_gate)
        {
            Term term = streams.TryGetStream(id, out RaftStream? stream) && !_isStopped ? stream.LeadingTerm : Term.Zero;
            Run? previous = _runs.GetValueOrDefault(id);
            if (previous is { Lost.IsCancellationRequested: false } && previous.Leader.Term == term)
            {
                return;
            }

            previous?.Cancel();
            if (term != Term.Zero)
            {
                Run run = new(new LeaderContext(system, stream!, term, catalog));
                run.Ended = Task.Run(() => LeadAsync(run, previous?.Ended ?? Task.CompletedTask), CancellationToken.None);
                _runs[id] = run;
            }
        }
    }

    private async Task LeadAsync(Run run, Task previous)
    {
        ServiceProgress progress = new(key.Service.Name, run.Leader.Stream.Clock);
        run.Leader.Stream.Link.Status.Work.Add(progress.WhyStuck, run.Lost);
        await previous.ConfigureAwait(false);
        progress.Clear();

        // From here on a reader is judged by its position.
        Task work = RepeatAsync(run.Leader, key.Reader is null ? progress : null, run.Lost);

        // A run that has returned stays in the table until its term ends, so that it is not started again.
        await Task.Delay(Timeout.Infinite, run.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await work.WaitAsync(SlowStop, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!work.IsCompleted)
        {
            LeaderLogLines.IgnoresCancellation(_log, key.Service.Name, run.Leader, SlowStop);
            await work.ConfigureAwait(false);
        }

        lock (_gate)
        {
            if (_runs.GetValueOrDefault(run.Leader.Stream.Id) == run)
            {
                _runs.Remove(run.Leader.Stream.Id);
            }
        }
    }

    private async Task RepeatAsync(LeaderContext leader, ServiceProgress? progress, CancellationToken lost)
    {
        TimeSpan backoff = TimeSpan.Zero;
        while (!lost.IsCancellationRequested)
        {
            TimeSpan began = system.Scheduler.MonotonicClock;
            try
            {
                progress?.OnStarted();
                await Task.Run(() => RunOnceAsync(leader, lost), lost).ConfigureAwait(false);
                progress?.Clear();
                return;
            }
            catch (Exception e) when (e is OperationCanceledException or RaftActorsException && IsOver(leader, lost))
            {
                // Open requests fail when leadership is lost, possibly before the token is cancelled.
                return;
            }
            catch (Exception e)
            {
                progress?.OnFailed(e);
                bool ranLong = system.Scheduler.MonotonicClock - began > MaxBackoff;
                backoff = ranLong || backoff == TimeSpan.Zero ? MinBackoff : Backoff.Doubled(backoff, MaxBackoff);
                LeaderLogLines.Failed(_log, e, key.Service.Name, leader, backoff);
            }

            await Task.Delay(backoff, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // A stream that is stopping refuses requests while it still leads, until it has transferred leadership.
    private static bool IsOver(LeaderContext leader, CancellationToken lost) =>
        lost.IsCancellationRequested || leader.Stream.Link.Gate.IsStopping || leader.Stream.LeadingTerm != leader.Term;

    private async Task RunOnceAsync(LeaderContext leader, CancellationToken lost)
    {
        AsyncServiceScope scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await scope.ServiceProvider.GetRequiredKeyedService<ILeaderService>(key).RunAsync(leader, lost).ConfigureAwait(false);
        }
    }

    private sealed class Run(LeaderContext leader)
    {
        // Never disposed: it has no timer, and the service may keep the token.
        private readonly CancellationTokenSource _lost = new();

        public LeaderContext Leader => leader;

        public CancellationToken Lost => _lost.Token;

        public Task Ended { get; set; } = Task.CompletedTask;

        // The service's callbacks run on the thread pool, not under the host's lock.
        public void Cancel() => _ = _lost.CancelAsync();
    }
}
