using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftActors.Hosting.Health;

/// <summary>Lets a host stop cleanly while a stream recovers, which can take minutes with a large snapshot.</summary>
/// <remarks>
/// When a host is stopped during its start, <c>Run</c> throws <see cref="OperationCanceledException"/>. Few programs catch it, so the
/// process would abort with exit code 134, and its supervisor would report a crash. A program that does catch it is not affected.
/// </remarks>
internal static class InterruptedStart
{
    /// <summary>Starts a stream, and stops waiting for it when the host is told to stop.</summary>
    public static async Task<RaftStream> StartAsync(RaftStreams streams, StreamDefinition definition, IServiceProvider services)
    {
        CancellationToken stopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None;
        try
        {
            return await streams.StartStreamAsync(definition, stopping).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (stopping.IsCancellationRequested)
        {
            OperationCanceledException stopped = new($"The host was stopped while stream {definition.Label} started.", e, stopping);
            AppDomain.CurrentDomain.UnhandledException += (_, unhandled) =>
            {
                if (ReferenceEquals(unhandled.ExceptionObject, stopped))
                {
                    Environment.Exit(Environment.ExitCode);
                }
            };
            throw stopped;
        }
    }
}
