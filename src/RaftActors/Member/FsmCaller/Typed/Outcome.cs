using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Text;
using RaftActors.Features.Comparison;
using RaftActors.Hashing;
using RaftActors.Internal.Values;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// What counts of a command's result for the <see cref="OutcomeDigest"/>. Each part has a kind and a value, and is zero if the result has
/// nothing of that sort. Finding it runs none of the application's code.
/// </summary>
/// <param name="Numbers">Numbers and flags.</param>
/// <param name="Labels">Enums and strings. They are kept apart, so that an edited enum leaves the numbers comparable.</param>
internal readonly record struct Outcome(Witness Numbers, Witness Labels)
{
    private const int MaxCodeLength = 64;

    private static readonly ConcurrentDictionary<Type, (FieldInfo Field, Outcome Kind)[]> Fields = new();
    private static readonly ConcurrentDictionary<Type, ulong> CommandNames = new();
    private static readonly ConcurrentDictionary<Type, ulong> Enums = new();

    /// <param name="command">A deployment may give one command the type of result that another has, so the kind includes it.</param>
    /// <param name="result">Of the command.</param>
    /// <param name="withFields">The values directly inside an object count too, which takes reflection.</param>
    public static Outcome Of<TResult>(Type command, TResult result, bool withFields)
    {
        Outcome outcome = OfValue(result, withFields);
        ulong name = outcome == default ? 0 : CommandNames.GetOrAdd(command, static type => Hash(type.Name));
        return new(Named(outcome.Numbers), Named(outcome.Labels));

        Witness Named(Witness part) => part.Basis == 0 ? default : part with { Basis = Mix(part.Basis + name) };
    }

    /// <summary>The same in every process.</summary>
    public static ulong Hash(string text) => Mix(Fnv.Hash(Encoding.UTF8.GetBytes(text)));

    private static Outcome OfValue<TResult>(TResult result, bool withFields) => result switch
    {
        long number => Number(1, (ulong)number),
        int number => Number(1, (ulong)number),
        bool flag => Number(2, flag ? 1UL : 0),
        double number => Number(3, BitConverter.DoubleToUInt64Bits(double.IsNaN(number) ? double.NaN : number)),
        float number => OfValue((double)number, withFields),
        decimal number => Number(4, OfDecimal(number)),
        ulong number => Number(1, number),
        uint or short or ushort or byte or sbyte or char => Number(1, OfInteger((IConvertible)result)),
        string text => new(default, new(5, IsCode(text) ? Hash(text) : 1)),
        Enum value => new(default, new(Enums.GetOrAdd(value.GetType(), DefinitionOf), OfInteger(value))),
        not null when withFields => OfFields(result),
        _ => default,
    };

    private static Outcome Number(ulong kind, ulong value) => new(new(kind, value), default);

    private static ulong OfInteger(IConvertible number) => number.GetTypeCode() == TypeCode.UInt64
        ? number.ToUInt64(CultureInfo.InvariantCulture)
        : (ulong)number.ToInt64(CultureInfo.InvariantCulture);

    private static ulong OfDecimal(decimal number)
    {
        Span<int> parts = stackalloc int[4];
        decimal.GetBits(number, parts);
        return Mix(((ulong)(uint)parts[0] << 32) | (uint)parts[1]) + (((ulong)(uint)parts[2] << 32) | (uint)parts[3]);
    }

    // Such as "INV-0042" or "paid". What begins like a sentence or has a space is for people, and may be reworded or translated.
    private static bool IsCode(string text) =>
        text is { Length: <= MaxCodeLength } and not [>= 'A' and <= 'Z', >= 'a' and <= 'z', ..]
        && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    // A deployment may rename or renumber the values.
    private static ulong DefinitionOf(Type type) => type.GetFields(BindingFlags.Public | BindingFlags.Static)
        .Aggregate(6UL, static (sum, value) => sum + Hash(FormattableString.Invariant($"{value.Name}={value.GetRawConstantValue()}")));

    private static Outcome OfFields(object result)
    {
        (Witness numbers, Witness labels) = (default, default);
        foreach ((FieldInfo field, Outcome kind) in Fields.GetOrAdd(result.GetType(), FindFields))
        {
            Outcome value = OfValue(field.GetValue(result), withFields: false);
            (numbers, labels) = (Add(numbers, kind.Numbers.Basis, value.Numbers), Add(labels, kind.Labels.Basis, value.Labels));
        }

        return new(numbers, labels);

        static Witness Add(Witness sum, ulong name, Witness value) =>
            name == 0 ? sum : new(sum.Basis + name, sum.Hash + Mix(name + value.Hash));
    }

    // Only what the caller gets: the fields of the framework's types and an iterator's are none of that.
    private static (FieldInfo, Outcome)[] FindFields(Type type) => ApplicationTypes.IsFramework(type.Assembly) || type.Name.StartsWith('<')
        ? []
        : [
            .. from member in ShapeAnalysis.FieldsOf(type)
               let kind = KindOf(member.Name, Nullable.GetUnderlyingType(member.Field.FieldType) ?? member.Field.FieldType)
               where kind != default
               select (member.Field, kind),
        ];

    private static Outcome KindOf(string name, Type type) =>
        type.IsPrimitive || type == typeof(decimal) ? Number(Hash($"{name} {type.Name}"), 0)
        : type.IsEnum || type == typeof(string) ? new(default, new(Hash(name) + (type.IsEnum ? DefinitionOf(type) : 0), 0))
        : default;
}
