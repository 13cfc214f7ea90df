using Microsoft.Extensions.Hosting;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>A hosted service that does something when it is stopped. What that throws fails the host's stop.</summary>
internal sealed class LastWords(Func<Task> onStop) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => onStop();
}
