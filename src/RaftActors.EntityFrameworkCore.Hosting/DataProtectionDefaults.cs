using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.Infrastructure;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>Gives all nodes the same keys and the same application name, unless the application has chosen those itself.</summary>
internal sealed class DataProtectionDefaults(ReplicatedKeyStore store, IServiceProvider services)
    : IPostConfigureOptions<KeyManagementOptions>, IPostConfigureOptions<DataProtectionOptions>
{
    public void PostConfigure(string? name, KeyManagementOptions options) => options.XmlRepository ??= store;

    /// <summary>
    /// The name is part of every protected payload. By default it is the content root, which may differ between nodes and deployments.
    /// So all nodes use that of the first, which also keeps valid what the application has protected before it was replicated.
    /// </summary>
    public void PostConfigure(string? name, DataProtectionOptions options)
    {
        if (!EF.IsDesignTime && services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository == store
            && options.ApplicationDiscriminator is { } own && own == services.GetService<IApplicationDiscriminator>()?.Discriminator)
        {
            options.ApplicationDiscriminator = store.AgreeOnApplicationName(own);
        }
    }
}
