using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Applications;

namespace RaftActors.Hosting.Testing;

/// <summary>
/// Disposes the <see cref="TestNode"/> with the host's container. Any other container belongs to start-up code, whose data the host needs.
/// It must be resolved before the actor system, so that it is disposed after that.
/// </summary>
internal sealed class TestNodeOwner(TestNode node, IServiceProvider services) : IDisposable
{
    private readonly Application? _application = Application.Of(services);
    private readonly IHostApplicationLifetime? _lifetime = services.GetService<IHostApplicationLifetime>();

    public TestNode Node => node;

    public void Dispose()
    {
        if (_application is null || _application.IsHost(_lifetime))
        {
            node.Dispose();
        }
    }
}
