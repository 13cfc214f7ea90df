using System.Globalization;
using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Serves the download of a backup from this node, as a <see cref="LongRequest"/>. Thread-safe.</summary>
/// <remarks>
/// <c>backup begin cluster|STREAM,..</c> is answered with an id. <c>backup read ID BYTES</c> is answered with the next bytes of the file as
/// the reply's data, and two lines: their offset, and <c>more</c> or <c>last</c>. The data is empty while the node prepares a stream.
/// Such a reply may have a third line, which tells the operator how the copy of a state on disk proceeds.
/// <c>backup end ID</c> releases the backup, complete or not. Listed streams must run on this node. <c>cluster</c> stands for all
/// streams of the cluster, and lets the file lack some, which its end record lists.
/// <c>backup begin named NAME</c> takes one stream from wherever it runs; the name or id is escaped as in a URL.
/// </remarks>
internal sealed class BackupRequests(ActorSystem system, RaftStreams streams)
{
    /// <summary>The first word of the operator requests that this class serves.</summary>
    public const string Verb = "backup";

    /// <summary>
    /// The word in the second line of a reply to <c>backup read</c> if its data ends the backup. Other replies say "more".
    /// </summary>
    public const string Last = "last";

    /// <summary>How many downloads this node serves at once. Further ones are refused.</summary>
    private const int MaxOpen = 4;

    /// <summary>The bytes of a frame that are reserved for a reply's own fields, beside the backup's data.</summary>
    private const int ReplyBytes = 256;

    /// <summary>
    /// The open downloads by their ids. One that nobody reads for a minute is dropped, because it keeps old snapshots from being deleted.
    /// </summary>
    public OpenRequests<OutgoingBackup> Downloads { get; } = new(system.Scheduler, MaxOpen, TimeSpan.FromMinutes(1));

    /// <summary>Keeps the snapshots that this node's running backups read from being deleted.</summary>
    public SnapshotPins Pins { get; } = new();

    /// <summary>Creates the producer of a backup of these streams, which must run on this node.</summary>
    /// <exception cref="BackupException">A stream does not run here, or there is none.</exception>
    public BackupSource Source(StreamId[] chosen, Action<string?>? onCopying = null)
    {
        RaftStream[] found = [.. chosen.Distinct().Select(id => streams.TryGetStream(id, out RaftStream? stream)
            ? stream
            : throw new BackupException($"Stream {id} does not run on this node."))];
        return found.Length > 0
            ? new BackupSource(system, streams.Environment, Pins, found) { OnCopying = onCopying }
            : throw new BackupException("There is no stream to back up.");
    }

    /// <summary>
    /// Answers one <c>backup</c> request, given its words after the verb: begins a download, reads its next bytes, or ends it.
    /// </summary>
    public async Task<AdminReply> RunAsync(string[] words)
    {
        try
        {
            return words switch
            {
                ["begin", "cluster"] => OpenCluster(only: null),
                ["begin", "named", var name] => OpenCluster(Uri.UnescapeDataString(name)),
                ["begin", var list] when TryReadIds(list) is { } ids => Open(onCopying => Source(ids, onCopying).WriteAsync),
                ["read", var id, var size] when AdminWords.Number<int>(size) is > 0 and int bytes =>
                    await ReadAsync(id, bytes).ConfigureAwait(false),
                ["end", var id] => Downloads.Close(id),
                _ => AdminWords.Refusal($"allowed: {Verb} begin cluster|STREAM,..; {Verb} read ID BYTES; {Verb} end ID"),
            };
        }
        catch (BackupException e)
        {
            return AdminWords.Refusal(e.FullMessage());
        }
    }

    /// <summary>Parses a comma-separated list of stream ids; null if one is not a number.</summary>
    private static StreamId[]? TryReadIds(string list)
    {
        uint?[] ids = [.. list.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(AdminWords.Number<uint>)];
        return ids.Contains(null) ? null : [.. ids.Select(id => new StreamId(id!.Value))];
    }

    /// <summary>
    /// Begins a download that collects streams from the whole cluster: all of them, or only the one with this name or id.
    /// </summary>
    private AdminReply OpenCluster(string? only) =>
        Open(onCopying => new ClusterBackup(system, streams) { Only = only, OnCopying = onCopying }.WriteAsync);

    /// <summary>Begins a download, and replies with its id, or refuses if too many are open.</summary>
    /// <param name="create">Creates the backup's producer, given the callback for its progress texts.</param>
    private AdminReply Open(Func<Action<string?>, Func<PipeWriter, CancellationToken, Task>> create)
    {
        string id = Guid.NewGuid().ToString("N");
        return Downloads.Open(id, () => new OutgoingBackup(create)) is null
            ? AdminWords.Refusal($"{MaxOpen} backups are running on this node already. Try again later, or ask another node.")
            : new AdminReply(true, [id]);
    }

    /// <summary>
    /// Replies with the next bytes of an open download, as many as were asked for and fit into a frame. While none are ready, the reply is
    /// empty and may have a progress text.
    /// </summary>
    private async Task<AdminReply> ReadAsync(string id, int bytes)
    {
        OutgoingBackup backup = Downloads.Find(id)
            ?? throw new BackupException("The node has restarted, or dropped the backup because nobody read it. Run the backup again.");
        int limit = Math.Min(bytes, streams.Environment.Transport.MaxFrameBytes - ReplyBytes);
        (long offset, byte[] data, bool isLast) = await backup.ReadAsync(limit).ConfigureAwait(false);
        string[] copying = data.Length == 0 && backup.Copying is { } text ? [text] : [];
        return new AdminReply(true, [offset.ToString(CultureInfo.InvariantCulture), isLast ? Last : "more", .. copying]) { Data = data };
    }
}
