using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.Infrastructure;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>Gives all nodes the same keys and the same application name, unless the application has chosen those itself.</summary>
internal sealed class DataProtectionDefaults(ReplicatedKeyStore store, IServiceProvider services)
    : IPostConfigureOptions<KeyManagementOptions>, IPostConfigureOptions<DataProtectionOptions>
{
    /// <summary>Works before and after <c>AddDataProtection</c>, and has no effect without it.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<ReplicatedKeyStore>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IPostConfigureOptions<KeyManagementOptions>, DataProtectionDefaults>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IPostConfigureOptions<DataProtectionOptions>, DataProtectionDefaults>());
        services.AddHostedService<KeyWatcher>();

        // ASP.NET Core's class is not public. A provider that the application has registered stays.
        Type standard = new ServiceCollection().AddDataProtection().Services.First(IsKeyRingProvider).ImplementationType!;
        if (services.Where(IsKeyRingProvider).All(service => service.ImplementationType == standard))
        {
            services.Replace(ServiceDescriptor.Singleton(provider => CreateKeyRingProvider(provider, standard)));
        }
    }

    /// <summary>True if the application keeps its keys in the replicated store.</summary>
    public static bool IsShared(IServiceProvider services) =>
        !EF.IsDesignTime && services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository is ReplicatedKeyStore;

    public void PostConfigure(string? name, KeyManagementOptions options)
    {
        options.XmlRepository ??= store;
        if (options.XmlRepository == store)
        {
            options.XmlEncryptor ??= KeyEncryption.LeftToStore;
        }
    }

    /// <summary>
    /// The name is part of every protected payload. By default it is the content root, which may differ between nodes and deployments.
    /// So all nodes use that of the first. <see cref="FormerNamesEncryptor"/> accepts the names that a moved application has used before.
    /// </summary>
    public void PostConfigure(string? name, DataProtectionOptions options)
    {
        if (IsShared(services)
            && options.ApplicationDiscriminator is { } own && own == services.GetService<IApplicationDiscriminator>()?.Discriminator)
        {
            options.ApplicationDiscriminator = store.AgreeOnApplicationName(own);
        }
    }

    private static bool IsKeyRingProvider(ServiceDescriptor service) =>
        service.ServiceType == typeof(IKeyRingProvider) && !service.IsKeyedService;

    private static IKeyRingProvider CreateKeyRingProvider(IServiceProvider services, Type standard)
    {
        return IsShared(services) ? new SharedKeyRing(services, CreateStandard) : CreateStandard();

        IKeyRingProvider CreateStandard() => (IKeyRingProvider)ActivatorUtilities.CreateInstance(services, standard);
    }
}
