using Akka.Actor;
using RaftActors.Internal.Operations.Backup;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// A member's backup has every acknowledged entry, and only committed ones. That also holds if its journal has entries that a later leader
/// has replaced, and if it can take no snapshot.
/// </summary>
internal sealed class MemberBackups(Cluster cluster)
{
    /// <summary>Checks the members whose entries were replaced.</summary>
    public Task CheckAsync() => Task.WhenAll(
        from node in cluster.Nodes
        where node.IsRunning
        from stream in node.Streams.Streams.Order()
        where cluster.Mirrors.HasReplacedEntries(stream, new NodeId(node.Id))
        select CheckAsync(node, stream));

    /// <summary>It makes two attempts, because a compaction may overtake the first.</summary>
    public async Task CheckAsync(ServiceNode node, StreamId stream)
    {
        string? failure = await TryAsync(node, stream) is null ? null : await TryAsync(node, stream);
        bool isCompacted = failure?.Contains("was compacted", StringComparison.Ordinal) == true;
        ViolationException.ThrowUnless(!isCompacted, "backup fails", () => failure!);
    }

    /// <summary>Returns why the backup has failed, or null.</summary>
    private async Task<string?> TryAsync(ServiceNode node, StreamId stream)
    {
        (string file, LogIndex acknowledged) = (cluster.NewFile("backup"), cluster.Bookings.AcknowledgedIn(stream));
        try
        {
            LogIndex last = (await node.CallAsync(_ => RaftBackup.WriteAsync(node.Get<ActorSystem>(), file, [stream])))[0].LastIndex;
            ViolationException.ThrowUnless(last >= acknowledged, "lost write", () => $"a backup from {node} lacks entry {acknowledged}");
        }
        catch (Exception e) when (Cluster.IsOrdinary(e))
        {
            return e.Message;
        }

        return await BackupFile.ReadAsync<string?>(file, progress: null, async reader =>
        {
            while (await reader.ReadAsync(CancellationToken.None))
            {
                bool isCommitted = reader.Entries is not { } batch || cluster.Mirrors.IsCommitted(stream, batch.LastId);
                ViolationException.ThrowUnless(isCommitted, "a backup has a lost entry", () => $"{reader.Entries!.LastId} from {node}");
            }

            return null;
        });
    }
}
