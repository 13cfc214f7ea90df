using Akka.Actor;
using RaftActors.Internal.Operations.Backup;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// After faults, a member's journal may hold entries that a later leader has replaced. Each member must still be able to back up its
/// stream, and the file must have only committed entries.
/// </summary>
internal sealed class MemberBackups(Cluster cluster)
{
    public Task CheckAsync() => Task.WhenAll(
        from node in cluster.Nodes
        where node.IsRunning
        from stream in node.Streams.Streams.Order()
        where cluster.Mirrors.HasReplacedEntries(stream, new NodeId(node.Id))
        select CheckAsync(node, stream));

    // Two attempts, because a compaction may overtake the first. A later one could also remove the cause of a failure.
    private async Task CheckAsync(ServiceNode node, StreamId stream)
    {
        string? failure = await TryAsync(node, stream) is null ? null : await TryAsync(node, stream);
        bool isCompacted = failure?.Contains("was compacted", StringComparison.Ordinal) == true;
        ViolationException.ThrowUnless(!isCompacted, "backup fails", () => failure!);
    }

    /// <summary>Returns why the backup has failed, or null.</summary>
    private async Task<string?> TryAsync(ServiceNode node, StreamId stream)
    {
        string file = cluster.NewFile("backup");
        try
        {
            await node.CallAsync(_ => RaftBackup.WriteAsync(node.Get<ActorSystem>(), file, [stream]));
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
