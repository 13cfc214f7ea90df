using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting.Applications;

/// <summary>
/// Learns of each host that this process builds, from the diagnostic events that EF Core's tools and <c>WebApplicationFactory</c> also
/// use. An application that only calls <c>AddAkka</c> shows RaftActors neither its services nor its host.
/// </summary>
internal sealed class HostObserver : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    [ModuleInitializer]
    [SuppressMessage("Usage", "CA2255", Justification = "The events come before the application has called any method of this assembly.")]
    public static void Start()
    {
        HostedStreams.Locator = NodeLocator.Find;
        HostedStreams.IsDevelopmentNode = NodeLocator.IsDevelopmentNode;
        DiagnosticListener.AllListeners.Subscribe(new HostObserver());
    }

    /// <summary>Each <c>Build</c> has a listener of its own, whose disposal ends the subscription.</summary>
    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == "Microsoft.Extensions.Hosting")
        {
            value.Subscribe(this);
        }
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "HostBuilding", Value: IHostBuilder builder })
        {
            builder.ConfigureServices(static (_, services) => Application.Of(services)?.PrepareHost(services));
        }
        else if (value is { Key: "HostBuilt", Value: IHost host } && Application.Of(host.Services) is { } application)
        {
            application.OnHostBuilt(host);
            CurrentApplication.OnBuilt(application, hasAdditions: host.Services.GetService<AkkaAdditions>() is not null);
        }
    }

    public void OnError(Exception error)
    {
    }

    public void OnCompleted()
    {
    }
}
