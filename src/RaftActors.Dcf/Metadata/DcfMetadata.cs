using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftActors.Disk;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>
/// The cluster configuration as the first start of a node wrote it down: <c>DATA_PATH/NODE_ID/metadata/cluster.json</c>. Every later
/// start reads this file and ignores the configuration it is given, as DCF does, but for the addresses of nodes that have moved.
/// </summary>
internal sealed class DcfMetadata
{
    private const int FormatVersion = 1;

    private DcfMetadata(string path, DcfClusterConfig cluster, ulong folder, ImmutableArray<StreamId> deleted)
    {
        Path = path;
        Cluster = cluster;
        Folder = folder;
        Deleted = deleted;
    }

    public string Path { get; }

    public DcfClusterConfig Cluster { get; }

    /// <summary>Drawn when the folder was made. A node that comes back with another one has lost what it had.</summary>
    public ulong Folder { get; }

    /// <summary>Streams whose data this node has deleted: it does not take part in them any more.</summary>
    public ImmutableArray<StreamId> Deleted { get; }

    public static string FileOf(string dataPath, NodeId node) =>
        System.IO.Path.Combine(dataPath, node.ToString(), "metadata", "cluster.json");

    /// <summary>What an earlier start wrote, or null when there was none.</summary>
    /// <exception cref="DcfConfigurationException">The file is damaged or belongs to another node.</exception>
    public static DcfMetadata? Load(string dataPath, NodeId node)
    {
        string path = FileOf(dataPath, node);
        byte[] bytes;
        try
        {
            bytes = HeldFiles.Retry(path, () => File.ReadAllBytes(path));
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DcfConfigurationException($"The metadata file {path} cannot be read: {e.Message}", e);
        }

        try
        {
            using JsonDocument document = JsonDocument.Parse(bytes);
            JsonElement root = document.RootElement;
            int version = root.GetProperty("format").GetInt32();
            if (version != FormatVersion)
            {
                throw new DcfConfigurationException($"The metadata file {path} has format {version}; this version reads {FormatVersion}.");
            }

            uint owner = root.GetProperty("node_id").GetUInt32();
            if (owner != node.Value)
            {
                throw new DcfConfigurationException(
                    $"The data folder {System.IO.Path.Combine(dataPath, node.ToString())} belongs to node_id {owner}, not {node}. Give node {node} a data path of its own.");
            }

            string cluster = root.GetProperty("cluster").GetRawText();
            uint stored = root.GetProperty("crc32c").GetUInt32();
            if (Checksum(owner, cluster) != stored)
            {
                throw new DcfConfigurationException(
                    $"The metadata file {path} is damaged: its checksum does not match. Restore it from a copy; deleting it makes the node take the configuration it is given as new.");
            }

            DcfClusterConfig config = DcfClusterConfig.Parse(cluster);

            // What the last release wrote has none. It reads past the key, so a way back stays open.
            return root.TryGetProperty("folder", out JsonElement folder)
                ? new DcfMetadata(path, config, ulong.Parse(folder.GetString()!, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture), DeletedIn(root))
                : Create(dataPath, node, config);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new DcfConfigurationException(
                $"The metadata file {path} is damaged: {e.Message} Restore it from a copy; deleting it makes the node take the configuration it is given as new.", e);
        }
    }

    /// <summary>Writes the metadata of a first start; durable when it returns.</summary>
    /// <exception cref="DcfConfigurationException">The folder cannot be written.</exception>
    public static DcfMetadata Create(string dataPath, NodeId node, DcfClusterConfig cluster)
    {
        ulong folder = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        return Write(dataPath, node, new DcfMetadata(FileOf(dataPath, node), cluster, folder, []));
    }

    /// <summary>Writes down where the nodes are now; durable when it returns.</summary>
    /// <exception cref="DcfConfigurationException">The folder cannot be written.</exception>
    public DcfMetadata With(string dataPath, NodeId node, DcfClusterConfig cluster) =>
        Write(dataPath, node, new DcfMetadata(Path, cluster, Folder, Deleted));

    /// <summary>Writes down that the data of a stream is gone; durable when it returns.</summary>
    /// <exception cref="DcfConfigurationException">The folder cannot be written.</exception>
    public DcfMetadata Without(string dataPath, NodeId node, StreamId stream) =>
        Write(dataPath, node, new DcfMetadata(Path, Cluster, Folder, [.. Deleted.Append(stream).Distinct()]));

    private static ImmutableArray<StreamId> DeletedIn(JsonElement root) =>
        root.TryGetProperty("deleted_streams", out JsonElement deleted) ? [.. deleted.EnumerateArray().Select(id => new StreamId(id.GetUInt32()))] : [];

    private static DcfMetadata Write(string dataPath, NodeId node, DcfMetadata metadata)
    {
        string json = metadata.Cluster.ToJson().TrimEnd();
        string text = $$"""
            {
            "format": {{FormatVersion}},
            "node_id": {{node}},
            "folder": "{{metadata.Folder:x16}}",
            "deleted_streams": [{{string.Join(", ", metadata.Deleted)}}],
            "crc32c": {{Checksum(node.Value, json)}},
            "cluster": {{json}}
            }

            """;
        try
        {
            DurableFile.Write(metadata.Path, Encoding.UTF8.GetBytes(text));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DcfConfigurationException($"The data path {dataPath} cannot be written: {e.Message}", e);
        }

        return metadata;
    }

    private static uint Checksum(uint node, string cluster) =>
        Crc32C.Compute(Encoding.UTF8.GetBytes(cluster), Crc32C.Compute(BitConverter.GetBytes(node)));
}
