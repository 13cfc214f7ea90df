using Akka.Actor;
using Akka.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Problems;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>One catalog on one node: starts its stream, and runs the loops that act on it.</summary>
internal sealed class CatalogHost : IHostedLifecycleService, IHealthCheck, IDisposable
{
    // The catalog already guarantees that a stream is founded once, so creating one need not wait for a node that is down.
    // It also replaces lost replicas itself, as soon as their node has caught up with the catalog's own stream.
    private static readonly Config Forced = ConfigurationFactory.ParseString("wait-for-all-founders = off, heal-empty-disks = off");

    private readonly HostShutdown _host;
    private readonly Func<IStateMachine> _stateMachine;
    private readonly Config _settings;
    private readonly Reconciler _reconciler;

    // Never disposed: they have no timers, and callers may hold their tokens.
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _ended = new();
    private string? _whyEnded;

    public CatalogHost(IServiceProvider services, CatalogLink link, Type stateMachine, Type commands)
    {
        _host = HostShutdown.Of(link.System);
        _stateMachine = TypedStreams.StateMachineOf(link.System, () => ActivatorUtilities.CreateInstance(services, stateMachine));
        _settings = NodeConfiguration.Parse(link.Options.Settings, $"Settings of catalog {link.Name}") is { } own
            ? Forced.WithFallback(own)
            : Forced;
        Link = link;
        Replicas = new LocalReplicas(link, _stateMachine, _settings);
        Router = new StreamRouter(link, commands);
        _reconciler = new Reconciler(link, Replicas, Router);
        _host.Start.OnAbandoned("the catalog", reason =>
        {
            if (!link.Started.IsCompleted)
            {
                End(CatalogLink.Describe(reason));
            }
        });
    }

    public CatalogLink Link { get; }

    public LocalReplicas Replicas { get; }

    public StreamRouter Router { get; }

    public string? WhyNotReady => Volatile.Read(ref _whyEnded) ?? _reconciler.WhyNotReady;

    /// <summary>Runs before any declared stream starts, so none can open the data of one of this catalog's streams.</summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        // A mistake should stop the deployment, not the first tenant.
        Link.Streams.Settings.ForStream(_settings, $"catalog {Link.Name}.settings");
        Link.Register(_stateMachine(), () => WhyNotReady, node => BeginDrainAsync(node, CancellationToken.None));
        return Task.CompletedTask;
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        RaftStream stream = await _host.Start.StartAsync(streams => Link.DefineOwnStream(streams.Settings)).ConfigureAwait(false);
        Link.OnStarted(stream, why => End($"its stream {why}"), _stopping.Token);
        Router.ReportTo(stream, _stopping.Token);
        Task loops = Task.WhenAll(
            RunAsync(() => _reconciler.RunAsync(stream, _stopping.Token)),
            RunAsync(() => CatalogLeader.RunAsync(Link, stream, _stopping.Token)));

        // Not with this service: those that stop after it may still use the catalog.
        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(Link.System);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, $"raft-catalog-{Link.FirstId}", async () =>
        {
            await _stopping.CancelAsync().ConfigureAwait(false);
            await loops.ConfigureAwait(false);
            return Akka.Done.Instance;
        });
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        _stopping.Cancel();
        End("the host has stopped");
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        HealthStatus status = Link.AwaitsRollout && !_ended.IsCancellationRequested ? HealthStatus.Degraded : HealthStatus.Unhealthy;
        return Task.FromResult(WhyNotReady is { } why
            ? new HealthCheckResult(status, $"catalog {Link.Name}: {why}")
            : HealthCheckResult.Healthy($"catalog {Link.Name} has {Link.View.State.Streams.Count} streams"));
    }

    /// <summary>Runs an application's or operator's call with a time limit, and explains a failure.</summary>
    public Task<T> CallAsync<T>(string what, Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken) =>
        CallAsync(what, call, TimeSpan.Zero, cancellationToken);

    /// <summary>The same for the rest of a call whose first part has used some of the time.</summary>
    public async Task<T> CallAsync<T>(
        string what, Func<CancellationToken, Task<T>> call, TimeSpan used, CancellationToken cancellationToken)
    {
        if (Link.AwaitsRollout && await (await Link.Started.ConfigureAwait(false)).ProbeAsync(cancellationToken).ConfigureAwait(false)
            is { Health: StreamHealth.NoLeader, HealthReason: var reason })
        {
            throw CatalogLink.NotDeployed(reason);
        }

        TimeSpan timeout = Link.Options.Timeout;
        using CancellationTokenSource late = new(used < timeout ? timeout - used : TimeSpan.Zero);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _ended.Token, late.Token);
        try
        {
            await Link.View.UntilAsync(_ => WhyNotReady is null, limit.Token).ConfigureAwait(false);
            return await Router.WatchAsync(call(limit.Token), what, late.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!_ended.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            StreamStatus? status = Link.Started.IsCompleted
                ? await (await Link.Started.ConfigureAwait(false)).ProbeAsync(cancellationToken).ConfigureAwait(false)
                : null;

            // A catalog that commits is not the cause, although this very call has degraded it.
            string? health = status is null ? "the host has not started it yet"
                : status.Health == StreamHealth.Degraded && status.CommitIndex == status.LastEntry.Index ? null
                : status.HealthReason;
            throw Problem.Own(new TimeoutException(
                $"Catalog '{Link.Name}' could not {what} within {timeout.TotalSeconds:0.#} s: "
                + $"{health ?? WhyNotReady ?? "the nodes of the stream have not finished, or too few of them are running"}. "
                + "It may still happen, and the call is safe to repeat."));
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw CouldNot(what);
        }
    }

    /// <summary>A stopping host waits for its open requests, and has already stopped its readers.</summary>
    public Task WaitForReadersAsync(string what, uint stream, CancellationToken cancellationToken) =>
        WaitAsync(what, limit => ReaderDrain.WaitAsync(Link, stream, limit), Link.EndOfWaits(), cancellationToken);

    /// <summary>Runs a wait that the catalog's timeout does not limit.</summary>
    private async Task WaitAsync(
        string what, Func<CancellationToken, Task> wait, CancellationToken until, CancellationToken cancellationToken)
    {
        using CancellationTokenSource any = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _ended.Token, until);
        try
        {
            await wait(any.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw CouldNot(what);
        }
    }

    /// <summary>It has no time limit, so it must not be among the requests that a stopping host waits for.</summary>
    public async Task DrainAsync(NodeId node, CancellationToken cancellationToken)
    {
        await BeginDrainAsync(node, cancellationToken).ConfigureAwait(false);
        await WaitAsync(
            $"wait until node {node} is drained",
            limit => Link.View.UntilAsync(state => state.RemainingOn(node.Value) == 0, limit),
            _host.Stopping,
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns how many replicas remain on the node.</summary>
    public Task<int> BeginDrainAsync(NodeId node, CancellationToken cancellationToken) => CallAsync(
        $"drain node {node}",
        async limit =>
        {
            // A node that was added a moment ago must count among those that remain.
            CatalogState state = await Link.ReadAsync(limit).ConfigureAwait(false);
            RaftStream stream = await Link.Started.ConfigureAwait(false);
            while (!IsSurveyed(state, await stream.ProbeAsync(limit).ConfigureAwait(false)))
            {
                await Task.Delay(TimeSpan.FromMilliseconds(50), limit).ConfigureAwait(false);
                state = Link.View.State;
            }

            if (state.Nodes.GetValueOrDefault(node.Value) is not { MayHold: false })
            {
                // Replicas go only to nodes that are up. Without this wait, a successor's share would be copied twice.
                using CancellationTokenSource late = new(Link.Options.Timeout / 3);
                using CancellationTokenSource grace = CancellationTokenSource.CreateLinkedTokenSource(limit, late.Token);
                Task newcomers = Link.View.UntilAsync(s => !AwaitsNewcomer(s, node.Value), grace.Token);
                await newcomers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                state = await Link.WriteAsync(new CatalogCommand.Drain(node.Value), limit).ConfigureAwait(false);
                CatalogLogLines.Draining(Link.Log, Link.Name, node, state.RemainingOn(node.Value));
            }

            return state.RemainingOn(node.Value);
        },
        cancellationToken);

    private static bool AwaitsNewcomer(CatalogState state, uint drained) =>
        state.RemainingOn(drained) > 0 && state.Nodes.Values.Any(n => n is { MayHold: true, IsUp: false, Load: 0 } && n.Id != drained);

    private static bool IsSurveyed(CatalogState state, StreamStatus status) =>
        status.Membership.Members.All(m => m.Kind == MemberKind.LogOnly || state.Nodes.GetValueOrDefault(m.Id.Value) is { IsMember: true });

    private RaftActorsException CouldNot(string what) =>
        new($"Catalog '{Link.Name}' could not {what}: {Volatile.Read(ref _whyEnded)?.TrimEnd('.') ?? "the host is stopping"}.");

    /// <summary>No call can succeed on this node any more. The first reason stands.</summary>
    private void End(string reason)
    {
        Interlocked.CompareExchange(ref _whyEnded, reason, null);
        _ = _ended.CancelAsync();
    }

    private async Task RunAsync(Func<Task> loop)
    {
        try
        {
            await Task.Run(loop, _stopping.Token).ConfigureAwait(false);

            // A loop returns only when it has given up.
            if (_reconciler.WhyNotReady is { } why)
            {
                End(why);
            }
        }
        catch (Exception e)
        {
            if (!_stopping.IsCancellationRequested)
            {
                End($"it has stopped working on this node; restart the process: {CatalogLink.Describe(e)}");
                CatalogLogLines.Crashed(Link.Log, e, Link.Name);
            }
        }
    }
}
