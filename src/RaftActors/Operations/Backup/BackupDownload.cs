using System.Globalization;
using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Downloads a backup from a node, whose <see cref="BackupRequests"/> serves it. An operator's tool uses it, and so does a node that backs
/// up the whole cluster.
/// </summary>
internal sealed class BackupDownload(ActorSystem system, Address node, TimeSpan timeout, Action<string?>? onCopying)
{
    /// <summary>How many requests for chunks are outstanding at once, so that the round-trip time does not limit the throughput.</summary>
    private const int MaxRequestsInFlight = 8;

    /// <summary>The most bytes of the backup that one request asks for, even if the transport's frames are larger.</summary>
    private const int MaxChunkBytes = 256 * 1024;

    /// <summary>The bytes of a frame that are reserved for Akka.Remote's envelope and the reply's own fields.</summary>
    private const int EnvelopeBytes = 4096;

    /// <summary>The actor on the remote node that answers operators' requests.</summary>
    private readonly ActorSelection _supervisor = system.ActorSelection($"{node}/user/raft");

    /// <summary>The text of the error when the node does not answer a request in time.</summary>
    private readonly string _timeoutMessage =
        string.Create(CultureInfo.InvariantCulture, $"{node} has not answered for {timeout.TotalSeconds:0.#} s during the backup.");

    /// <summary>
    /// Returns a function that waits until the node at an address answers, and then downloads its backup into a pipe: of these streams, or
    /// of the whole cluster if they are null. <see cref="BackupFile.SaveAsync"/> runs it to save that backup.
    /// </summary>
    public static Func<PipeWriter, CancellationToken, Task> From(
        AdminChannel channel, string address, string systemName, StreamId[]? streams, TimeSpan timeout, Action<string?>? onCopying) =>
        async (to, token) =>
        {
            Address node = await channel.ReachAsync(address, systemName, timeout, "", token).ConfigureAwait(false);
            await new BackupDownload(channel.System, node, timeout, onCopying).RunAsync(streams, to, token).ConfigureAwait(false);
        };

    /// <summary>
    /// Downloads a backup of these streams of the node, or of the whole cluster if they are null, and writes it to a pipe.
    /// </summary>
    public async Task RunAsync(StreamId[]? streams, PipeWriter to, CancellationToken cancellationToken)
    {
        AdminReply begun = await AskAsync($"backup begin {(streams is null ? "cluster" : string.Join(',', streams))}", cancellationToken)
            .ConfigureAwait(false);
        await ReceiveAsync(begun, to, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Downloads the backup of one stream by its name or id, from wherever in the cluster it runs.</summary>
    public async Task RunNamedAsync(string stream, PipeWriter to, CancellationToken cancellationToken)
    {
        AdminReply begun = await AskAsync($"backup begin named {Uri.EscapeDataString(stream)}", cancellationToken).ConfigureAwait(false);
        await ReceiveAsync(begun, to, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Reads all chunks of the backup that the node has begun, checks that none is lost, and writes them to a pipe. At the end, also after
    /// a failure, it tells the node to release the backup. It throws if <c>begun</c> is a refusal.
    /// </summary>
    private async Task ReceiveAsync(AdminReply begun, PipeWriter to, CancellationToken cancellationToken)
    {
        if (begun is not { Accepted: true, Lines: [var id, ..] })
        {
            string reason = string.Join(' ', begun.Lines);
            throw new NodeUnreachableException($"{node} refused: {reason.TrimEnd('.')}.") { HasAnswered = true };
        }

        using CancellationTokenSource reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        string read = $"backup read {id} {ChunkBytes()}";
        long received = 0;
        try
        {
            AdminReply last =
                await LongRequest.PollAsync(() => AskAsync(read, reading.Token), TakeAsync, MaxRequestsInFlight).ConfigureAwait(false);
            if (!last.Accepted)
            {
                throw new BackupException($"The backup failed on {node}. {string.Join(' ', last.Lines)}");
            }
        }
        finally
        {
            onCopying?.Invoke(null);
            await reading.CancelAsync().ConfigureAwait(false);

            // Awaited, so that it leaves before a tool exits. If it is lost, the node drops the backup after its idle timeout.
            Task ended = _supervisor.Ask<AdminReply>(new AdminRequest($"backup end {id}"), LongRequest.MaxWait, CancellationToken.None);
            await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async ValueTask<bool> TakeAsync(AdminReply reply)
        {
            if (reply.Lines is not [var offset, var state, ..] || AdminWords.Number<long>(offset) != received)
            {
                throw new BackupException($"A part of the backup was lost on its way from {node}. Run the backup again.");
            }

            onCopying?.Invoke(reply.Lines is [_, _, { Length: > 0 } copying, ..] ? copying : null);
            received += reply.Data.Length;
            await to.WriteAsync(reply.Data, reading.Token).ConfigureAwait(false);
            return state == BackupRequests.Last;
        }
    }

    /// <summary>Sends one operator request to the node. The timeout allows for the time that the node may hold back a long poll.</summary>
    private Task<AdminReply> AskAsync(string verb, CancellationToken cancellationToken) =>
        AdminChannel.FetchAsync(_supervisor, verb, timeout + LongRequest.MaxWait, _timeoutMessage, cancellationToken);

    /// <summary>How many bytes to ask for in one request, so that the reply fits into a frame of this actor system's transport.</summary>
    private int ChunkBytes()
    {
        string transport = system.Settings.Config.GetStringList("akka.remote.enabled-transports", []).FirstOrDefault("");
        long frame = system.Settings.Config.GetByteSize($"{transport}.maximum-frame-size", null) ?? 32_000;
        return (int)Math.Min(frame - EnvelopeBytes, MaxChunkBytes);
    }
}
