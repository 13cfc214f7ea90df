using System.Globalization;
using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>The asking side of <see cref="BackupRequests"/>: an operator, or a node that backs up the whole cluster.</summary>
internal sealed class BackupDownload(ActorSystem system, Address node, TimeSpan timeout, Action<string?>? onCopying)
{
    /// <summary>Requests in flight, so that the round-trip time does not limit the throughput.</summary>
    private const int Window = 8;

    private const int MaxChunkBytes = 256 * 1024;

    /// <summary>Room in a frame for Akka.Remote's envelope and the reply's own fields.</summary>
    private const int EnvelopeBytes = 4096;

    private readonly ActorSelection _supervisor = system.ActorSelection($"{node}/user/raft");

    public async Task RunAsync(StreamId[]? streams, PipeWriter to, CancellationToken cancellationToken)
    {
        AdminReply begun = await AskAsync(BackupRequests.Begin(streams), cancellationToken).ConfigureAwait(false);
        if (streams is null && BackupRequests.KnowsNoCluster(begun))
        {
            ClusterBackup cluster = new(system, node, timeout) { OnCopying = onCopying };
            await cluster.WriteAsync(to, cancellationToken).ConfigureAwait(false);
            return;
        }

        await ReceiveAsync(begun, to, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>One stream by its name or id, wherever it runs. False if the node's release is 0.4.0 or earlier.</summary>
    public async Task<bool> TryRunNamedAsync(string stream, PipeWriter to, CancellationToken cancellationToken)
    {
        AdminReply begun = await AskAsync(BackupRequests.BeginNamed(stream), cancellationToken).ConfigureAwait(false);
        if (begun is { Accepted: false, Lines: [var usage] } && usage.StartsWith("allowed: ", StringComparison.Ordinal))
        {
            return false;
        }

        await ReceiveAsync(begun, to, cancellationToken).ConfigureAwait(false);
        return true;
    }

    private async Task ReceiveAsync(AdminReply begun, PipeWriter to, CancellationToken cancellationToken)
    {
        if (begun is not { Accepted: true, Lines: [var id, ..] })
        {
            string reason = await HasBackupsAsync(cancellationToken).ConfigureAwait(false)
                ? string.Join(' ', begun.Lines)
                : "its release of RaftActors has no backups";
            throw new NodeUnreachableException($"{node} refused: {reason.TrimEnd('.')}.") { HasAnswered = true };
        }

        using CancellationTokenSource reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            await CopyAsync(BackupRequests.Read(id, ChunkBytes()), to, reading.Token).ConfigureAwait(false);
        }
        finally
        {
            onCopying?.Invoke(null);
            await reading.CancelAsync().ConfigureAwait(false);

            // Awaited, so that it leaves before a tool exits. If it is lost, the node drops the backup after its idle timeout.
            Task ended = _supervisor.Ask<AdminReply>(
                new AdminRequest(BackupRequests.End(id)), BackupRequests.MaxWait, CancellationToken.None);
            await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>True also if the node does not say.</summary>
    private async Task<bool> HasBackupsAsync(CancellationToken cancellationToken) =>
        await AskAsync(AdminRequest.Status, cancellationToken).ConfigureAwait(false) is not { Accepted: true, Lines: [var first, ..] }
        || MemberReport.TryRead(first) is not { HasBackups: false };

    private async Task CopyAsync(string read, PipeWriter to, CancellationToken cancellationToken)
    {
        Queue<Task<AdminReply>> inFlight = new();
        long received = 0;
        while (true)
        {
            while (inFlight.Count < Window)
            {
                inFlight.Enqueue(AskAsync(read, cancellationToken));
            }

            AdminReply reply = await inFlight.Dequeue().ConfigureAwait(false);
            if (!reply.Accepted)
            {
                throw new BackupException($"The backup failed on {node}. {string.Join(' ', reply.Lines)}");
            }

            if (reply.Lines is not [var offset, var state, ..] || offset != received.ToString(CultureInfo.InvariantCulture))
            {
                throw new BackupException($"A part of the backup was lost on its way from {node}. Run the backup again.");
            }

            onCopying?.Invoke(reply.Lines is [_, _, { Length: > 0 } copying, ..] ? copying : null);
            received += reply.Data.Length;
            await to.WriteAsync(reply.Data, cancellationToken).ConfigureAwait(false);
            if (state == BackupRequests.Last)
            {
                // They are answered at once. Abandoned, their answers would be logged as dead letters.
                await ((Task)Task.WhenAll(inFlight)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return;
            }
        }
    }

    private async Task<AdminReply> AskAsync(string verb, CancellationToken cancellationToken)
    {
        try
        {
            TimeSpan wait = timeout + BackupRequests.MaxWait;
            return await _supervisor.Ask<AdminReply>(new AdminRequest(verb), wait, cancellationToken).ConfigureAwait(false);
        }
        catch (AskTimeoutException e)
        {
            throw new NodeUnreachableException(
                string.Create(CultureInfo.InvariantCulture, $"{node} has not answered for {timeout.TotalSeconds:0.#} s during the backup."),
                e);
        }
    }

    private int ChunkBytes()
    {
        string transport = system.Settings.Config.GetStringList("akka.remote.enabled-transports", []).FirstOrDefault("");
        long frame = system.Settings.Config.GetByteSize($"{transport}.maximum-frame-size", null) ?? 32_000;
        return (int)Math.Min(frame - EnvelopeBytes, MaxChunkBytes);
    }
}
