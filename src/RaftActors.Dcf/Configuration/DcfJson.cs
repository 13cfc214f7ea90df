using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>
/// The JSON form of the cluster configuration. Read as people write it: with comments, a comma behind the last element, numbers in quotes, keys and roles in any case.
/// </summary>
internal static class DcfJson
{
    private const string Shape = "an object with stream_id, node_id, ip, port and role, and optionally group and priority";
    private static readonly string[] Keys = ["stream_id", "node_id", "ip", "port", "role", "group", "priority", "weight"];

    private static readonly JsonReaderOptions Tolerant = new() { MaxDepth = 8, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    /// <summary>The nodes, and how to speak of the place of each.</summary>
    public static (ImmutableArray<DcfStreamNode> Nodes, ImmutableArray<string> Places) Read(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text.TrimStart('\uFEFF'));
        try
        {
            CheckToEnd(bytes);
            return ReadNodes(bytes);
        }
        catch (JsonException e)
        {
            throw new DcfConfigurationException(
                $"The cluster JSON is malformed at line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}: {FirstSentence(e.Message)}", e);
        }
    }

    public static string Write(IEnumerable<DcfStreamNode> nodes)
    {
        StringBuilder text = new("[\n");
        string separator = "";
        foreach (DcfStreamNode node in nodes)
        {
            text.Append(separator).Append(CultureInfo.InvariantCulture,
                $"  {{ \"stream_id\": {node.Stream}, \"node_id\": {node.Node}, \"ip\": {JsonSerializer.Serialize(node.Ip)}, \"port\": {node.Port}, \"role\": \"{RoleName(node.Role)}\"{Optional("group", node.Group)}{Optional("priority", node.Priority)} }}");
            separator = ",\n";
        }

        return text.Append("\n]\n").ToString();
    }

    public static string RoleName(DcfRole role) => role.ToString().ToUpperInvariant();

    public static DcfRole ParseRole(string value, string where) => value.Trim().ToUpperInvariant() switch
    {
        "LEADER" => DcfRole.Leader,
        "FOLLOWER" => DcfRole.Follower,
        "LOGGER" => DcfRole.Logger,
        "PASSIVE" => DcfRole.Passive,
        _ => throw new DcfConfigurationException($"{where}: role is \"{value}\". Allowed: LEADER, FOLLOWER, LOGGER, PASSIVE."),
    };

    public static string CheckIp(string value, string where)
    {
        // Names are allowed too: a database's configuration often has them. What no resolver could take is refused here.
        string address = value.Trim();
        if (Uri.CheckHostName(address) == UriHostNameType.Unknown)
        {
            throw new DcfConfigurationException($"{where}: ip is \"{value}\". Allowed: an IPv4 or IPv6 address, or a host name.");
        }

        return address;
    }

    public static uint CheckNumber(long value, long min, long max, string key, string where)
    {
        if (value < min || value > max)
        {
            throw new DcfConfigurationException($"{where}: {key} is {value}. Allowed: {min} to {max}.");
        }

        return (uint)value;
    }

    /// <summary>A number, with quotes or without.</summary>
    public static uint Number(JsonElement value, long min, long max, string key, string where)
    {
        string text = value.ValueKind switch
        {
            JsonValueKind.Number => value.GetRawText(),
            JsonValueKind.String => value.GetString()!.Trim(),
            _ => throw new DcfConfigurationException($"{where}: {key} is {Name(value.ValueKind)}; it must be a number."),
        };
        return long.TryParse(text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out long number)
            ? CheckNumber(number, min, max, key, where)
            : throw new DcfConfigurationException($"{where}: {key} is {value.GetRawText()}. Allowed: whole numbers from {min} to {max}.");
    }

    private static string Optional(string key, int value) => value == 0 ? string.Empty : string.Create(CultureInfo.InvariantCulture, $", \"{key}\": {value}");

    // Malformed text is told before anything that an element says.
    private static void CheckToEnd(byte[] bytes)
    {
        Utf8JsonReader reader = new(bytes, Tolerant);
        while (reader.Read())
        {
        }
    }

    private static (ImmutableArray<DcfStreamNode> Nodes, ImmutableArray<string> Places) ReadNodes(byte[] bytes)
    {
        ImmutableArray<DcfStreamNode>.Builder nodes = ImmutableArray.CreateBuilder<DcfStreamNode>();
        ImmutableArray<string>.Builder places = ImmutableArray.CreateBuilder<string>();
        Utf8JsonReader reader = new(bytes, Tolerant);
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            using JsonDocument other = JsonDocument.ParseValue(ref reader);
            throw new DcfConfigurationException($"The cluster JSON is {Name(other.RootElement.ValueKind)}; it must be an array, each element {Shape}.");
        }

        int line = 1;
        int counted = 0;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            int start = (int)reader.TokenStartIndex;
            line += bytes.AsSpan(counted..start).Count((byte)'\n');
            counted = start;
            using JsonDocument element = JsonDocument.ParseValue(ref reader);
            nodes.Add(ReadNode(element.RootElement, $"Element {nodes.Count} of the cluster JSON", $" (line {line})"));
            places.Add($"Element {places.Count} (line {line})");
        }

        return (nodes.ToImmutable(), places.ToImmutable());
    }

    private static DcfStreamNode ReadNode(JsonElement element, string what, string place)
    {
        if (element.ValueKind != JsonValueKind.Object)
        {
            throw new DcfConfigurationException($"{what} is {Name(element.ValueKind)}{place}; it must be {Shape}.");
        }

        string where = what + place;
        Dictionary<string, JsonElement> values = new(StringComparer.OrdinalIgnoreCase);
        foreach (JsonProperty property in element.EnumerateObject())
        {
            if (!Keys.Contains(property.Name, StringComparer.OrdinalIgnoreCase))
            {
                throw new DcfConfigurationException($"{where} has an unknown key \"{property.Name}\". Allowed: {string.Join(", ", Keys)}.");
            }

            if (!values.TryAdd(property.Name, property.Value))
            {
                throw new DcfConfigurationException($"{where} has the key \"{property.Name}\" twice.");
            }
        }

        // DCF writes it into its own metadata, so copies of that have it.
        if (values.ContainsKey("weight") && Integer("weight", 0, int.MaxValue) != 1)
        {
            throw new DcfConfigurationException($"{where}: weight is {Value("weight")}. Allowed: 1, because each voter has one vote here.");
        }

        return new DcfStreamNode(
            new StreamId(Integer("stream_id", 0, uint.MaxValue)),
            new NodeId(Integer("node_id", 1, uint.MaxValue)),
            CheckIp(Text("ip"), where),
            (int)Integer("port", 1, 65535),
            ParseRole(Text("role"), where))
        {
            Group = values.ContainsKey("group") ? (int)Integer("group", 0, int.MaxValue) : 0,
            Priority = values.ContainsKey("priority") ? (int)Integer("priority", 0, int.MaxValue) : 0,
        };

        JsonElement Value(string key) =>
            values.TryGetValue(key, out JsonElement value) ? value : throw new DcfConfigurationException($"{where} lacks \"{key}\"; it must be {Shape}.");

        uint Integer(string key, long min, long max) => Number(Value(key), min, max, key, where);

        string Text(string key) => Value(key) is { ValueKind: JsonValueKind.String } text
            ? text.GetString()!
            : throw new DcfConfigurationException($"{where}: {key} is {Name(Value(key).ValueKind)}; it must be a string.");
    }

    private static string Name(JsonValueKind kind) => kind switch
    {
        JsonValueKind.Object => "an object",
        JsonValueKind.Array => "an array",
        JsonValueKind.String => "a string",
        JsonValueKind.Number => "a number",
        JsonValueKind.True or JsonValueKind.False => "a boolean",
        _ => "null",
    };

    private static string FirstSentence(string message)
    {
        int end = message.IndexOf(" LineNumber:", StringComparison.Ordinal);
        return end < 0 ? message : message[..end];
    }
}
