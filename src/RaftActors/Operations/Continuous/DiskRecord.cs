using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using RaftActors.Disk;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// What a node had on its disk when it last wrote to one of its folders in the backup folder. A node that has found its disk to be an old
/// copy keeps that record as JSON in its state directory, so the names of the properties are part of a format. The methods block.
/// </summary>
internal sealed record DiskRecord
{
    private const string FileName = "old-disk";

    /// <inheritdoc cref="LogHeader.Started"/>
    public required long Started { get; init; }

    /// <inheritdoc cref="LogHeader.Time"/>
    public required long Time { get; init; }

    /// <summary>What the node had of each stream, by the stream's id.</summary>
    public required Dictionary<uint, Row> Streams { get; init; }

    /// <summary>The ids of the streams whose members were found to have lost entries, and have not caught up since.</summary>
    public ImmutableSortedSet<uint> Behind { get; init; } = [];

    /// <summary>Takes the record from the latest rows of a node's folder, which must have a log file.</summary>
    /// <param name="own">That folder.</param>
    /// <param name="peers">Folders of the cluster's other nodes. Their rows may show later commits.</param>
    public static DiskRecord Of(NodeRows own, NodeRows[] peers)
    {
        return new()
        {
            Started = own.Last!.Started,
            Time = own.Last.Time,
            Streams = own.Rows.Values.GroupBy(row => row.Key.Id).ToDictionary(id => id.Key, id => RowOf(id.MaxBy(r => r.Key.Generation)!)),
        };

        Row RowOf(StreamRow row)
        {
            IEnumerable<StreamRow> all = peers.Select(peer => peer.Rows.GetValueOrDefault(row.Key)).OfType<StreamRow>().Append(row);
            long committed = all.Max(one => Math.Max(one.Durable, one.Chain.End));
            return new(row.Incarnation, row.Key.Generation, row.DurableTerm, row.Durable, committed, row.Catalog is not null);
        }
    }

    /// <summary>
    /// Reads the records of all folders that nodes with this id have written, with whatever disk, newest first. If a restored cluster has
    /// succeeded a folder, the record says what that cluster has, because the disk lacks all its writes.
    /// </summary>
    public static DiskRecord[] ReadBackups(string root, NodeId self)
    {
        NodeRows[] all = [.. FolderLayout.NodesIn(root).Select(found => new NodeRows(Path.Combine(root, found.Name), found.Node))];
        return [.. Read(all.Where(folder => folder.Node == self)).Select(own => OfReplaced(own, all) ?? Of(own, PeersOf(own)))];

        // An older folder of a peer may have the end of a history that was given up.
        NodeRows[] PeersOf(NodeRows own) =>
            [.. Read(all.Where(folder => folder.Node != self && own.Last!.Peers.Contains(folder.Name))).DistinctBy(peer => peer.Node)];
    }

    /// <summary>The record of a disk whose cluster a restore has replaced; null if no folder shows such a successor.</summary>
    /// <param name="own">The folder that was written with that disk. Without a log file, it has no successor.</param>
    /// <param name="others">The other node folders.</param>
    public static DiskRecord? OfReplaced(NodeRows own, IEnumerable<NodeRows> others)
    {
        NodeRows? successor = Read(others.Where(folder => folder.ReadBeginning() > own.Last?.Time)).FirstOrDefault(own.IsSucceededBy);
        return successor is null ? null : Of(own, []).SucceededBy(Of(successor, []));
    }

    /// <summary>Reads the record that a node has kept; null if there is none.</summary>
    /// <exception cref="RaftConfigurationException">The file exists, but cannot be read.</exception>
    public static DiskRecord? ReadKept(string? stateDirectory)
    {
        string? path = string.IsNullOrEmpty(stateDirectory) ? null : Path.Combine(stateDirectory, FileName);
        try
        {
            return File.Exists(path) ? OperatorJson.Read<DiskRecord>(HeldFiles.Retry(path, () => File.ReadAllText(path))) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new RaftConfigurationException(
                CopyMarker.DirectoryKey,
                stateDirectory,
                $"has the file {path}, which cannot be read: {e.Message} Check that the backup folder is mounted, and delete that file",
                e);
        }
    }

    /// <summary>Stores this record durably, or deletes the stored one if no stream is <see cref="Behind"/> any more.</summary>
    public void Keep(string stateDirectory)
    {
        string path = Path.Combine(stateDirectory, FileName);
        if (Behind.IsEmpty)
        {
            HeldFiles.Retry(path, () => File.Delete(path));
        }
        else
        {
            DurableFile.Write(path, Encoding.UTF8.GetBytes(OperatorJson.Write(this)));
        }
    }

    /// <summary>Reads the new log files of these folders, and returns those that have any, newest first.</summary>
    private static IEnumerable<NodeRows> Read(IEnumerable<NodeRows> selected)
    {
        NodeRows[] folders = [.. selected];
        Array.ForEach(folders, folder => folder.Refresh());
        return folders.Where(folder => folder.Last is not null).OrderByDescending(folder => folder.Last!.Time);
    }

    /// <summary>
    /// The record of this disk after a restore has replaced its cluster. Each stream of either cluster is behind the successor's newest
    /// term, also one that the restore has left out. The incarnation IDs stay, so that the disk is still recognized.
    /// </summary>
    private DiskRecord SucceededBy(DiskRecord successor)
    {
        long term = successor.Streams.Values.Max(row => row.Term);
        return successor with { Streams = Streams.Keys.Union(successor.Streams.Keys).ToDictionary(id => id, RowOf) };

        Row RowOf(uint id)
        {
            Row? own = Streams.GetValueOrDefault(id);
            Row latest = successor.Streams.GetValueOrDefault(id) ?? own!;
            return latest with { Incarnation = own?.Incarnation ?? 0, Generation = own?.Generation ?? 0, Term = term };
        }
    }

    /// <summary>What a node had of one stream.</summary>
    /// <param name="Incarnation">The incarnation ID of its member, which identifies the journal.</param>
    /// <param name="Generation">The value of the stream's generation.</param>
    /// <param name="Term">The term of the entry at <paramref name="Index"/>; 0 if it is unknown.</param>
    /// <param name="Index">The last committed index on its disk.</param>
    /// <param name="Committed">The highest index that any node has recorded as committed.</param>
    /// <param name="IsTenant">True if a catalog has created the stream.</param>
    internal sealed record Row(ulong Incarnation, ulong Generation, long Term, long Index, long Committed, bool IsTenant);
}
