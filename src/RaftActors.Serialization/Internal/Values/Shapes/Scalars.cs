using System.Collections;
using System.Globalization;
using System.Net;
using System.Net.Mail;
using System.Net.NetworkInformation;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Serialization;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>The framework types that are stored as a single JSON value.</summary>
internal static class Scalars
{
    private const string IgnoreCase = "ignore-case ";

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly JsonDocumentOptions Lenient = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = ValueWriter.MaxDepth,
    };

    private static readonly Dictionary<Type, Shape> Shapes = new Shape[]
    {
        new BuiltInShape<bool>(), new BuiltInShape<byte>(), new BuiltInShape<sbyte>(), new BuiltInShape<short>(),
        new BuiltInShape<ushort>(), new IntegerShape<int>(), new BuiltInShape<uint>(), new IntegerShape<long>(), new BuiltInShape<ulong>(),
        new BuiltInShape<Int128>(), new BuiltInShape<UInt128>(), new BuiltInShape<Guid>(), new BuiltInShape<TimeSpan>(),
        new BuiltInShape<DateTimeOffset>(), new BuiltInShape<DateOnly>(), new BuiltInShape<TimeOnly>(), new BuiltInShape<Version>(),
        new BytesShape<byte[]>(v => [.. v]), new BytesShape<Memory<byte>>(v => v.ToArray()),
        new BytesShape<ReadOnlyMemory<byte>>(v => v.ToArray()), new DecimalShape(),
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
        Parsed<IPNetwork>(v => v.ToString(), t => IPNetwork.Parse(t)),
        Parsed<PhysicalAddress>(v => v.ToString(), t => PhysicalAddress.Parse(t)),
        Parsed<MailAddress>(v => v.ToString(), t => new MailAddress(t)),
        new DefinedShape(typeof(CultureInfo), new Cultures()),
        new DefinedShape(typeof(TimeZoneInfo), new TimeZones()),
        Parsed<Regex>(v => string.Create(Invariant, $"{(int)v.Options} {v.MatchTimeout.Ticks} {v}"), ParseRegex),
        Parsed<Address>(v => v.ToString(), Address.Parse),
        Parsed<ActorPath>(v => v.ToSerializationFormat(), ActorPath.Parse),
        new ComparerShape(),
        Parsed<JsonElement>(
            v => v.ValueKind == JsonValueKind.Undefined ? string.Empty : v.GetRawText(),
            t => t.Length == 0 ? default : JsonElement.Parse(t, Lenient)),
        Node<JsonNode>(), Node<JsonObject>(), Node<JsonArray>(), Node<JsonValue>(),
    }.ToDictionary(s => s.Type);

    /// <summary>Supplies System.Text.Json's converters, also where the application has turned reflection-based serialization off.</summary>
    public static JsonSerializerOptions Converters { get; } = new() { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };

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
        bool addsNoData = ApplicationTypes.IsFramework(type.Assembly) || Cultures.IsRecreated(type);
        return addsNoData && type.BaseType is { } parent ? Find(parent) : null;
    }

    // Not every instance of these types can be recreated from its text, and that must show before the text is in the log.
    private static TextShape<T> Parsed<T>(Func<T, string> format, Func<string, T> parse, bool isMutable = false)
        where T : notnull => new(
        value => format(value) is var text && string.Equals(format(parse(text)), text, StringComparison.Ordinal)
            ? text
            : throw new NotSupportedException($"this {typeof(T).Name} cannot be recreated from its text."),
        parse,
        isMutable);

    // ASP.NET Core binds a request's JSON to nodes that find their properties in any case.
    private static TextShape<T> Node<T>()
        where T : JsonNode => Parsed<T>(
        v => (v.Options?.PropertyNameCaseInsensitive == true ? IgnoreCase : null) + v.ToJsonString(),
        t => (T)(t.StartsWith(IgnoreCase, StringComparison.Ordinal)
            ? JsonNode.Parse(t[IgnoreCase.Length..], new JsonNodeOptions { PropertyNameCaseInsensitive = true }, Lenient)
            : JsonNode.Parse(t, documentOptions: Lenient))!,
        isMutable: true);

    private static Regex ParseRegex(string text)
    {
        string[] parts = text.Split(' ', 3);
        CultureInfo current = CultureInfo.CurrentCulture;
        try
        {
            // A Regex takes its rules for ignoring case from the thread's culture, and every member must use the same.
            CultureInfo.CurrentCulture = Invariant;
            return new Regex(parts[2], (RegexOptions)int.Parse(parts[0], Invariant), TimeSpan.FromTicks(long.Parse(parts[1], Invariant)));
        }
        finally
        {
            CultureInfo.CurrentCulture = current;
        }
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
        [string name, string options] => StringComparer.Create(Cultures.Named(name), Enum.Parse<CompareOptions>(options)),
        _ => throw new JsonException($"'{text}' is not a string comparer."),
    };

    /// <summary>A member that lacks a culture could not read a request with its comparer, and the rules cannot be stored.</summary>
    private sealed class ComparerShape : ScalarShape<StringComparer>
    {
        private readonly TextShape<StringComparer> _text = new(FormatComparer, ParseComparer);

        public override void WriteValue(ValueWriter writer, StringComparer value)
        {
            if (writer.IsRequest && StringComparer.IsWellKnownCultureAwareComparer(value, out CompareInfo? culture, out _)
                && culture.Name.Length > 0)
            {
                throw new NotSupportedException(
                    $"it compares by the culture '{culture.Name}', which other members may lack; use an ordinal StringComparer.");
            }

            _text.WriteValue(writer, value);
        }

        public override StringComparer ReadValue(ref Utf8JsonReader json) => _text.ReadValue(ref json);
    }

    private sealed class BytesShape<T>(Func<T, T> copy) : BuiltInShape<T>
        where T : notnull
    {
        public override bool HasIdentity => typeof(T) == typeof(byte[]);

        public override object Detach(object value) => copy((T)value);

        public override void WriteValue(ValueWriter writer, T value) =>
            base.WriteValue(writer, writer.Capture?.CopyOf(value) is T captured ? captured : value);
    }

    /// <summary>JSON has no number for NaN and the infinities.</summary>
    private sealed class FloatShape<T> : BuiltInShape<T>
        where T : struct, IFloatingPointIeee754<T>
    {
        public override void WriteValue(ValueWriter writer, T value)
        {
            if (T.IsFinite(value))
            {
                base.WriteValue(writer, value);
            }
            else
            {
                writer.Json.WriteStringValue(value.ToString(null, Invariant));
            }
        }

        public override T ReadValue(ref Utf8JsonReader json) =>
            json.TokenType == JsonTokenType.String ? T.Parse(json.GetString()!, Invariant) : base.ReadValue(ref json);
    }

    /// <summary>Formatting drops the sign of a negative zero, such as <c>-5m * 0</c>.</summary>
    private sealed class DecimalShape : BuiltInShape<decimal>
    {
        public override void WriteValue(ValueWriter writer, decimal value)
        {
            if (decimal.IsNegative(value) && value == 0)
            {
                writer.Json.WriteRawValue("-" + Math.Abs(value).ToString(Invariant));
            }
            else
            {
                base.WriteValue(writer, value);
            }
        }
    }

    /// <summary>A local time is stored without an offset, which a reader would convert to its own time zone.</summary>
    private sealed class DateTimeShape : BuiltInShape<DateTime>
    {
        private const string Local = "yyyy-MM-dd'T'HH:mm:ss.fffffff' local'";

        public override void WriteValue(ValueWriter writer, DateTime value)
        {
            if (value.Kind == DateTimeKind.Local)
            {
                writer.Traits |= ValueTraits.HasLocalTime;
                writer.Json.WriteStringValue(value.ToString(Local, Invariant));
            }
            else
            {
                base.WriteValue(writer, value);
            }
        }

        public override DateTime ReadValue(ref Utf8JsonReader json) => json.ValueSpan.EndsWith("local"u8)
            ? DateTime.SpecifyKind(DateTime.ParseExact(json.GetString()!, Local, Invariant), DateTimeKind.Local)
            : base.ReadValue(ref json);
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
