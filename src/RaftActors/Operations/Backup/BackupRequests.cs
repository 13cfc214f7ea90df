using System.Collections.Concurrent;
using System.Globalization;
using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Administration;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>The backups that operators are downloading from this node. Thread-safe.</summary>
/// <remarks>
/// <c>backup begin all|STREAM,..</c> is answered with an id. <c>backup read ID BYTES</c> is answered with the next bytes of the file as
/// the reply's data, and two lines: their offset, and <c>more</c> or <c>last</c>. The data is empty while the node prepares a stream.
/// Such a reply may have a third line, which tells the operator how the copy of a state on disk proceeds.
/// <c>backup end ID</c> releases the backup, complete or not. Listed streams must run on this node. <c>cluster</c> in place of <c>all</c>
/// also stands for all streams of the cluster, but lets the file lack some, which tools of release 0.3.0 would not notice.
/// <c>backup begin named NAME</c> takes one stream from wherever it runs; the name or id is escaped as in a URL.
/// </remarks>
internal sealed class BackupRequests(ActorSystem system, RaftStreams streams)
{
    public const string Verb = "backup";
    public const string Last = "last";

    /// <summary>A read is answered within this time, with or without data.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private const int MaxOpen = 4;
    private const string All = "all";
    private const string Cluster = "cluster";
    private const string Named = "named";

    /// <summary>Room in a frame for the reply's own fields.</summary>
    private const int ReplyBytes = 256;

    private readonly ConcurrentDictionary<string, OutgoingBackup> _open = new(StringComparer.Ordinal);

    /// <summary>A backup that nobody reads for this long is dropped, because it keeps old snapshots from being deleted.</summary>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromMinutes(1);

    public SnapshotPins Pins { get; } = new();

    public static string Begin(StreamId[]? chosen) => $"{Verb} begin {(chosen is null ? Cluster : string.Join(',', chosen))}";

    public static string BeginNamed(string stream) => $"{Verb} begin {Named} {Uri.EscapeDataString(stream)}";

    /// <summary>The refusal of release 0.3.0, whose nodes back up only their own streams.</summary>
    public static bool KnowsNoCluster(AdminReply reply) =>
        reply is { Accepted: false, Lines: [var usage] } && usage.StartsWith("allowed: backup begin all|STREAM", StringComparison.Ordinal);

    public static string Read(string id, int bytes) => string.Create(CultureInfo.InvariantCulture, $"{Verb} read {id} {bytes}");

    public static string End(string id) => $"{Verb} end {id}";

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

    public async Task<AdminReply> RunAsync(string[] words)
    {
        try
        {
            return words switch
            {
                ["begin", All or Cluster] => Open(onCopying =>
                    new ClusterBackup(system, streams) { MayHaveGaps = words[1] == Cluster, OnCopying = onCopying }.WriteAsync),
                ["begin", Named, var name] => Open(onCopying => new ClusterBackup(system, streams)
                {
                    Only = Uri.UnescapeDataString(name),
                    MayHaveGaps = false,
                    OnCopying = onCopying,
                }.WriteAsync),
                ["begin", var list] when TryReadIds(list) is { } ids => Open(onCopying => Source(ids, onCopying).WriteAsync),
                ["read", var id, var size] when int.TryParse(size, CultureInfo.InvariantCulture, out int bytes) && bytes > 0 =>
                    await ReadAsync(id, bytes).ConfigureAwait(false),
                ["end", var id] => Close(id),
                _ => new AdminReply(false, [$"allowed: {Verb} begin cluster|all|STREAM,..; {Verb} read ID BYTES; {Verb} end ID"]),
            };
        }
        catch (BackupException e)
        {
            return new AdminReply(false, [e.FullMessage()]);
        }
    }

    private static StreamId[]? TryReadIds(string list)
    {
        List<StreamId> ids = [];
        foreach (string word in list.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!uint.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out uint id))
            {
                return null;
            }

            ids.Add(new StreamId(id));
        }

        return [.. ids];
    }

    // Only the supervisor's turn gets here, so the count cannot rise meanwhile.
    private AdminReply Open(Func<Action<string?>, Func<PipeWriter, CancellationToken, Task>> create)
    {
        if (_open.Count >= MaxOpen)
        {
            throw new BackupException($"{MaxOpen} backups are running on this node already. Try again later, or ask another node.");
        }

        string id = Guid.NewGuid().ToString("N");
        _open[id] = new OutgoingBackup(create, system.Scheduler, IdleTimeout, () => Close(id));
        return new AdminReply(true, [id]);
    }

    private async Task<AdminReply> ReadAsync(string id, int bytes)
    {
        if (!_open.TryGetValue(id, out OutgoingBackup? backup))
        {
            throw new BackupException("The node has restarted, or dropped the backup because nobody read it. Run the backup again.");
        }

        int limit = Math.Min(bytes, streams.Environment.Transport.MaxFrameBytes - ReplyBytes);
        (long offset, byte[] data, bool isLast) = await backup.ReadAsync(limit, MaxWait).ConfigureAwait(false);
        string[] copying = data.Length == 0 && backup.Copying is { } text ? [text] : [];
        return new AdminReply(true, [offset.ToString(CultureInfo.InvariantCulture), isLast ? Last : "more", .. copying]) { Data = data };
    }

    private AdminReply Close(string id)
    {
        if (_open.TryRemove(id, out OutgoingBackup? backup))
        {
            backup.Dispose();
        }

        return new AdminReply(true, []);
    }
}
