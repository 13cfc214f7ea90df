using System.Collections;
using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Serialization;
using Newtonsoft.Json.Linq;

namespace RaftActors.Internal.Values;

/// <summary>The framework types that are stored as a single JSON value.</summary>
internal static class Scalars
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly JsonDocumentOptions Lenient = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = ValueWriter.MaxDepth,
    };

    private static readonly Dictionary<Type, Shape> Shapes = new Shape[]
    {
        new ScalarShape<bool>(), new ScalarShape<byte>(), new ScalarShape<sbyte>(), new ScalarShape<short>(), new ScalarShape<ushort>(),
        new ScalarShape<int>(), new ScalarShape<uint>(), new ScalarShape<long>(), new ScalarShape<ulong>(), new ScalarShape<Int128>(),
        new ScalarShape<UInt128>(), new ScalarShape<decimal>(), new ScalarShape<Guid>(), new ScalarShape<TimeSpan>(),
        new ScalarShape<DateTimeOffset>(), new ScalarShape<DateOnly>(), new ScalarShape<TimeOnly>(), new ScalarShape<Version>(),
        new ScalarShape<byte[]>(), new ScalarShape<Memory<byte>>(), new ScalarShape<ReadOnlyMemory<byte>>(),
        new FloatShape<double>(), new FloatShape<float>(), new FloatShape<Half>(), new DateTimeShape(), new ActorShape(),
        new TextShape<string>(v => v, t => t),
        new TextShape<char>(v => new string(v, 1), char.Parse),
        new TextShape<Rune>(v => v.ToString(), t => Rune.GetRuneAt(t, 0)),
        new TextShape<BigInteger>(v => v.ToString(Invariant), t => BigInteger.Parse(t, Invariant)),
        new TextShape<StringBuilder>(v => v.ToString(), t => new StringBuilder(t), isMutable: true),
        new TextShape<BitArray>(
            v => string.Concat(v.Cast<bool>().Select(b => b ? '1' : '0')), t => new([.. t.Select(c => c == '1')]), isMutable: true),
        new TextShape<Lock>(_ => string.Empty, _ => new Lock(), isMutable: true),
        Parsed<Uri>(
            v => (v.IsAbsoluteUri ? "absolute " : "relative ") + v.OriginalString,
            t => new Uri(t.Split(' ', 2)[1], t[0] == 'a' ? UriKind.Absolute : UriKind.Relative)),
        Parsed<IPAddress>(v => v.ToString(), IPAddress.Parse),
        Parsed<IPEndPoint>(v => v.ToString(), IPEndPoint.Parse, isMutable: true),
        Parsed<CultureInfo>(v => v.Name, CultureInfo.GetCultureInfo),
        Parsed<TimeZoneInfo>(v => v.Id, TimeZoneInfo.FindSystemTimeZoneById),
        Parsed<Regex>(v => string.Create(Invariant, $"{(int)v.Options} {v.MatchTimeout.Ticks} {v}"), ParseRegex),
        Parsed<Address>(v => v.ToString(), Address.Parse),
        Parsed<ActorPath>(v => v.ToSerializationFormat(), ActorPath.Parse),
        new TextShape<StringComparer>(FormatComparer, ParseComparer),
        Parsed<JsonElement>(
            v => v.ValueKind == JsonValueKind.Undefined ? string.Empty : v.GetRawText(),
            t => t.Length == 0 ? default : JsonElement.Parse(t, Lenient)),
        Node<JsonNode>(), Node<JsonObject>(), Node<JsonArray>(), Node<JsonValue>(),
        Token<JToken>(), Token<JObject>(), Token<JArray>(), Token<JValue>(),
    }.ToDictionary(s => s.Type);

    public static IEnumerable<Type> Types => Shapes.Keys.Where(t => !t.IsArray && !t.IsGenericType);

    public static Shape? Find(Type type)
    {
        if (type.IsAssignableTo(typeof(IActorRef)))
        {
            return Shapes[typeof(IActorRef)];
        }

        if (Shapes.TryGetValue(type, out Shape? shape))
        {
            return shape;
        }

        // IPAddress.Loopback, StringComparer.Ordinal and the like are instances of subclasses that add no data.
        return ApplicationTypes.IsFramework(type.Assembly) && type.BaseType is { } parent ? Find(parent) : null;
    }

    // Not every instance of these types can be recreated from its text, and that must show before the text is in the log.
    private static TextShape<T> Parsed<T>(Func<T, string> format, Func<string, T> parse, bool isMutable = false)
        where T : notnull => new(
        value => format(value) is var text && string.Equals(format(parse(text)), text, StringComparison.Ordinal)
            ? text
            : throw new NotSupportedException($"this {typeof(T).Name} cannot be recreated from its text."),
        parse,
        isMutable);

    private static TextShape<T> Node<T>()
        where T : JsonNode => Parsed<T>(v => v.ToJsonString(), t => (T)JsonNode.Parse(t, documentOptions: Lenient)!, isMutable: true);

    private static TextShape<T> Token<T>()
        where T : JToken => Parsed<T>(v => v.ToString(Newtonsoft.Json.Formatting.None, []), t => (T)ParseToken(t), isMutable: true);

    private static JToken ParseToken(string text)
    {
        using Newtonsoft.Json.JsonTextReader reader = new(new StringReader(text));
        reader.DateParseHandling = Newtonsoft.Json.DateParseHandling.None;
        return JToken.Load(reader);
    }

    private static Regex ParseRegex(string text)
    {
        string[] parts = text.Split(' ', 3);
        return new Regex(parts[2], (RegexOptions)int.Parse(parts[0], Invariant), TimeSpan.FromTicks(long.Parse(parts[1], Invariant)));
    }

    private static string FormatComparer(StringComparer comparer)
    {
        if (StringComparer.IsWellKnownOrdinalComparer(comparer, out bool ignoresCase))
        {
            return ignoresCase ? "OrdinalIgnoreCase" : "Ordinal";
        }

        return StringComparer.IsWellKnownCultureAwareComparer(comparer, out CompareInfo? culture, out CompareOptions options)
            ? $"{culture.Name}:{options}"
            : throw new NotSupportedException($"{comparer.GetType()} is not a known string comparer.");
    }

    private static StringComparer ParseComparer(string text) => text.Split(':') switch
    {
        ["Ordinal"] => StringComparer.Ordinal,
        ["OrdinalIgnoreCase"] => StringComparer.OrdinalIgnoreCase,
        [string name, string options] => StringComparer.Create(CultureInfo.GetCultureInfo(name), Enum.Parse<CompareOptions>(options)),
        _ => throw new JsonException($"'{text}' is not a string comparer."),
    };

    /// <summary>JSON has no number for NaN and the infinities.</summary>
    private sealed class FloatShape<T> : ScalarShape<T>
        where T : struct, IFloatingPointIeee754<T>
    {
        public override void Write(ValueWriter writer, object value)
        {
            if (T.IsFinite((T)value))
            {
                base.Write(writer, value);
            }
            else
            {
                writer.Json.WriteStringValue(((T)value).ToString(null, Invariant));
            }
        }

        public override object Read(ref Utf8JsonReader json, ValueReader reader) =>
            json.TokenType == JsonTokenType.String ? T.Parse(json.GetString()!, Invariant) : base.Read(ref json, reader);
    }

    /// <summary>A local time is stored without an offset, which a reader would convert to its own time zone.</summary>
    private sealed class DateTimeShape : ScalarShape<DateTime>
    {
        private const string Local = "yyyy-MM-dd'T'HH:mm:ss.fffffff' local'";

        public override void Write(ValueWriter writer, object value)
        {
            if (value is DateTime { Kind: DateTimeKind.Local } local)
            {
                writer.Traits |= ValueTraits.HasLocalTime;
                writer.Json.WriteStringValue(local.ToString(Local, Invariant));
            }
            else
            {
                base.Write(writer, value);
            }
        }

        public override object Read(ref Utf8JsonReader json, ValueReader reader) => json.ValueSpan.EndsWith("local"u8)
            ? DateTime.SpecifyKind(DateTime.ParseExact(json.GetString()!, Local, Invariant), DateTimeKind.Local)
            : base.Read(ref json, reader);
    }

    private sealed class ActorShape() : Shape(typeof(IActorRef))
    {
        public override void Write(ValueWriter writer, object value)
        {
            writer.Json.WriteStartObject();
            writer.Json.WriteString(
                Tags.Actor,
                value is Nobody ? null : Serialization.WithTransport(writer.System, (IActorRef)value, Serialization.SerializedActorPath));
            writer.Json.WriteEndObject();
        }

        public override object Read(ref Utf8JsonReader json, ValueReader reader)
        {
            json.Read();
            Tags.Expect(ref json, Tags.Actor);
            string? path = json.GetString();
            Tags.ExpectEnd(ref json);
            return path is null ? ActorRefs.Nobody : reader.System.Provider.ResolveActorRef(path);
        }
    }
}
