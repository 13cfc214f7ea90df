using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>A node of the Akka.Cluster that is no voter and has no disk. When it ends, it stays down until the next check.</summary>
internal sealed class Guest(Cluster cluster)
{
    private IHost? _host;
    private Machine? _machine;
    private string[] _voters = [];
    private (int History, string? Address) _place;

    /// <summary>Null while it is down.</summary>
    public IServiceProvider? Services => _host?.Services;

    public string? Address => _place.Address;

    /// <summary>Starts it if it is down, and restarts it if its list of the voters is outdated.</summary>
    public async Task EnsureRunningAsync()
    {
        string[] voters = [.. cluster.Nodes.Select(node => node.Address)];
        if (_host is { } outdated && !voters.SequenceEqual(_voters))
        {
            cluster.Trace.Note("  the guest stops");
            _host = null;
            await Cluster.InTimeAsync(Task.Run(() => outdated.StopAsync()), "the stop of the guest");
            cluster.Bury(_machine!, outdated);
        }

        if (_host is null)
        {
            cluster.Trace.Note("  the guest starts");
            _place = (cluster.History, _place.History == cluster.History ? Address ?? cluster.NewAddress() : cluster.NewAddress());
            (_machine, IHost host) = await cluster.StartDisklessAsync("guest", AppHost.CreateGuest, Address);
            (_host, _voters) = (host, voters);
            host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(() =>
            {
                if (_host == host)
                {
                    Kill();
                }
            });
        }
    }

    public void Kill()
    {
        if (Interlocked.Exchange(ref _host, null) is { } host)
        {
            cluster.Trace.Note("  the guest ends");
            cluster.Bury(_machine!, host);
        }
    }

    /// <summary>Kills it, or cuts it off for a while.</summary>
    public async Task DisturbAsync()
    {
        if (cluster.Random.Next(3) == 0)
        {
            Kill();
        }
        else if (_machine is { IsPartitioned: false } machine)
        {
            cluster.Trace.Note("  the guest is cut off");
            machine.IsPartitioned = true;
            await EventLoop.DelayAsync(cluster.UpTo(20));
            machine.IsPartitioned = false;
        }
    }
}
