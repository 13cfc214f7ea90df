using System.Data.Common;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting.Starting;

/// <summary>Creates the first key of <c>PersistKeysToDbContext</c>. It runs under the write lock, so only one node does.</summary>
/// <remarks>
/// ASP.NET Core creates a key at its start if it finds none, and the nodes of a new cluster all start when their migration ends. Each then
/// caches the keys for up to a day, and looks up an unknown one only in its first two minutes, so it may refuse the others' cookies.
/// </remarks>
internal sealed class FirstKey(IServiceProvider services) : HostedStreams.IFirstKey
{
    private int _isTaken;

    private KeyManagementOptions? Options => services.GetService<IOptions<KeyManagementOptions>>()?.Value;

    /// <summary>Succeeds once, because reading the keys creates a context, whose constructor may migrate again.</summary>
    public FirstKey? TakeFor(Type context) =>
        Options is { AutoGenerateKeys: true, XmlRepository: { } repository }
        && repository.GetType().GenericTypeArguments is [var stored] && stored.IsAssignableFrom(context)
        && Interlocked.Exchange(ref _isTaken, 1) == 0
            ? this
            : null;

    public bool IsMissing()
    {
        try
        {
            return !services.GetRequiredService<IKeyManager>().GetAllKeys()
                .Any(static key => !key.IsRevoked && key.ExpirationDate > TimeProvider.System.GetUtcNow());
        }
        catch (DbException)
        {
            // No migration has created the table. ASP.NET Core reports that at its start, and starts all the same.
            return false;
        }
    }

    public bool CreateIfMissing()
    {
        if (!IsMissing())
        {
            return false;
        }

        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        services.GetRequiredService<IKeyManager>().CreateNewKey(now, now + Options!.NewKeyLifetime);
        return true;
    }
}
