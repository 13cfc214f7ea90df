using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Applications;

namespace RaftActors.Hosting.Testing;

/// <summary>Makes a test host the <see cref="CurrentApplication"/> of its hosted services and its requests.</summary>
internal sealed class TestHostScope(IServiceProvider services) : IHostedService, IStartupFilter
{
    private readonly Application? _application = Application.Of(services);

    public static void AddTo(IServiceCollection services)
    {
        services.Insert(0, ServiceDescriptor.Singleton<IStartupFilter, TestHostScope>());

        // The host creates its services in the method that then starts them. What the first sets therefore reaches all the others.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(static provider =>
        {
            TestHostScope scope = new(provider);
            scope.Enter();
            return scope;
        }));
    }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        app.Use(async (request, handle) =>
        {
            Enter();
            await handle(request).ConfigureAwait(false);
        });
        next(app);
    };

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private void Enter()
    {
        if (_application is not null)
        {
            CurrentApplication.Enter(_application);
        }
    }
}
