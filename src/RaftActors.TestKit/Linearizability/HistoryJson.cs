using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftActors.TestKit.Linearizability;

/// <summary>One operation as one line of JSON.</summary>
internal static class HistoryJson
{
    private static readonly JsonSerializerOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly string[] Optional = ["key", "value", "expected", "note"];

    /// <summary>Reads a line.</summary>
    public static HistoryOperation Parse(string text, int line)
    {
        try
        {
            return Read(JsonElement.Parse(text), line);
        }
        catch (JsonException e)
        {
            throw new HistoryException($"Line {line}: not JSON: {e.Message}", line, e);
        }
    }

    /// <summary>Writes a line, without its end.</summary>
    public static string Format(HistoryOperation operation)
    {
        JsonObject json = new()
        {
            ["client"] = operation.Client,
            ["op"] = operation.Name,
            ["key"] = NodeOf(operation.Key),
            ["value"] = NodeOf(operation.Value),
            ["expected"] = NodeOf(operation.Expected),
            ["call_ns"] = operation.CallNs,
            ["return_ns"] = operation.ReturnNs,
            ["outcome"] = operation.Outcome.ToString().ToLowerInvariant(),
            ["result"] = NodeOf(operation.Result),
            ["note"] = operation.Note,
        };
        foreach (string absent in Optional.Where(name => json[name] is null))
        {
            json.Remove(absent);
        }

        return json.ToJsonString(Writing);
    }

    private static HistoryOperation Read(JsonElement root, int line)
    {
        if (root.ValueKind != JsonValueKind.Object)
        {
            throw Wrong(line, $"an object is expected, not {root.ValueKind}");
        }

        string? client = null, name = null, note = null;
        HistoryValue key = default, value = default, expected = default, result = default;
        long? call = null, returned = null;
        OperationOutcome? outcome = null;
        HashSet<string> seen = new(StringComparer.Ordinal);
        foreach (JsonProperty property in root.EnumerateObject())
        {
            if (!seen.Add(property.Name))
            {
                throw Wrong(line, $"'{property.Name}' appears twice");
            }

            JsonElement element = property.Value;
            switch (property.Name)
            {
                case "client":
                    client = Scalar(element, "client", line) ?? throw Wrong(line, "'client' is null");
                    break;
                case "op":
                    name = element.ValueKind == JsonValueKind.String ? element.GetString() : throw Wrong(line, $"'op' must be a text, not {element.ValueKind}");
                    break;
                case "key":
                    key = Value(element, "key", line);
                    break;
                case "value":
                    value = Value(element, "value", line);
                    break;
                case "expected":
                    expected = Value(element, "expected", line);
                    break;
                case "result":
                    result = Value(element, "result", line);
                    break;
                case "call_ns":
                    call = Time(element, "call_ns", line) ?? throw Wrong(line, "'call_ns' is null");
                    break;
                case "return_ns":
                    returned = Time(element, "return_ns", line);
                    break;
                case "outcome":
                    outcome = element.ValueKind != JsonValueKind.String ? throw Wrong(line, "'outcome' must be a text") : element.GetString() switch
                    {
                        "completed" => OperationOutcome.Completed,
                        "failed" => OperationOutcome.Failed,
                        "unknown" => OperationOutcome.Unknown,
                        var other => throw Wrong(line, $"outcome '{other}' is not one of completed, failed, unknown"),
                    };
                    break;
                case "note":
                    note = Scalar(element, "note", line);
                    break;
                default:
                    throw Wrong(line, $"'{property.Name}' is not known; a line holds client, op, key, value, expected, call_ns, return_ns, outcome, result, note");
            }
        }

        HistoryOperation operation = new()
        {
            Client = client ?? throw Wrong(line, "'client' is missing"),
            Name = name ?? throw Wrong(line, "'op' is missing"),
            Key = key,
            Value = value,
            Expected = expected,
            CallNs = call ?? throw Wrong(line, "'call_ns' is missing"),
            ReturnNs = returned,
            Outcome = outcome ?? (returned is null ? OperationOutcome.Unknown : OperationOutcome.Completed),
            Result = result,
            Note = note,
        };
        return operation.Contradiction() is { } contradiction ? throw Wrong(line, contradiction) : operation;
    }

    private static HistoryValue Value(JsonElement element, string name, int line) =>
        element.ValueKind == JsonValueKind.Array
            ? new HistoryValue(element.EnumerateArray().Select(e => Scalar(e, name, line)).ToArray())
            : new HistoryValue(Scalar(element, name, line));

    private static string? Scalar(JsonElement element, string name, int line) => element.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => element.GetString(),
        JsonValueKind.True => "1",
        JsonValueKind.False => "0",
        JsonValueKind.Number when element.TryGetInt64(out long number) => number.ToString(CultureInfo.InvariantCulture),
        JsonValueKind.Number => throw Wrong(line, $"'{name}' is {element.GetRawText()}; numbers must be whole and fit 64 bits, write anything else as a text"),
        _ => throw Wrong(line, $"'{name}' must be a text, a whole number, a truth value, null or a flat array of those, not {element.ValueKind}"),
    };

    private static long? Time(JsonElement element, string name, int line) => element.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.Number when element.TryGetInt64(out long time) => time,
        _ => throw Wrong(line, $"'{name}' must be a whole number of nanoseconds, not {element.GetRawText()}"),
    };

    private static JsonNode? NodeOf(HistoryValue value) => value.IsList ? new JsonArray([.. value.Items]) : (JsonNode?)value.Text;

    private static HistoryException Wrong(int line, string what) => new($"Line {line}: {what}.", line);
}
