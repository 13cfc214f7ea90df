using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>
/// Lets a founder add the keys of a moved application as soon as their database has a leader. Its own first use of data protection may come
/// much later, because it waits for the start-up lock, while the node that has the lock already needs those keys.
/// </summary>
internal sealed class EarlyMove(IServiceProvider services) : IStreamObserver
{
    private int _hasBegun;

    public void OnLeaderChanged(NodeId leader, Term term)
    {
        if (!leader.IsNone && Interlocked.Exchange(ref _hasBegun, 1) == 0)
        {
            // The store blocks. If it fails, the first use repeats its work and reports the cause.
            _ = Task.Factory.StartNew(Connect, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ContinueWith(static task => task.Exception, TaskScheduler.Default);
        }
    }

    private void Connect()
    {
        ReplicatedKeyStore store = services.GetRequiredService<ReplicatedKeyStore>();
        if (services.GetRequiredService<IServiceProviderIsService>().IsService(typeof(IKeyManager))
            && DataProtectionDefaults.IsShared(services))
        {
            store.ConnectIfBeingMoved();
        }
    }
}
