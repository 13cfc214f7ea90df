using System.Buffers;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using RaftActors.Features.Comparison;
using RaftActors.Hashing;
using RaftActors.Internal.Values;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// The part of a command's result that a replay has to repeat: its numbers, its enums and its one-word strings. Finding it runs none of
/// the application's code. The parts are kept apart, so that a deployment which makes one incomparable leaves the others checked.
/// </summary>
/// <param name="Numbers">Numbers and flags, with their types as the basis; zero if there are none.</param>
/// <param name="Labels">Enums, with their definitions as the basis; words, such as "Paid" or "INV-0042"; whether a string is null.</param>
internal readonly record struct Outcome(Witness Numbers, Witness Labels)
{
    private const int MaxWordLength = 64;

    // The basis of a string. It must not be 0, 5 or 7, under which stored checkpoints have other strings in their labels.
    private const ulong StringKind = 8;

    private static readonly SearchValues<char> InWords = SearchValues.Create([.. Enumerable.Range('!', '~' - ' ').Select(c => (char)c)]);
    private static readonly ConcurrentDictionary<Type, (FieldInfo Field, Outcome Kind)[]> Fields = new();
    private static readonly ConcurrentDictionary<Type, ulong> CommandNames = new();
    private static readonly ConcurrentDictionary<Type, ulong> Enums = new();

    /// <param name="command">The command's type. It is part of the basis, because a deployment may change what one command returns.</param>
    /// <param name="result">What the handler has returned.</param>
    /// <param name="withFields">The values directly inside an object count too, which takes reflection.</param>
    public static Outcome Of<TResult>(Type command, TResult result, bool withFields)
    {
        Outcome outcome = OfValue(result, withFields);
        ulong name = outcome == default ? 0 : CommandNames.GetOrAdd(command, static type => Hash(type.Name));
        return new(Named(outcome.Numbers), Named(outcome.Labels));

        Witness Named(Witness part) => part.Basis == 0 ? default : part with { Basis = Mix(part.Basis + name) };
    }

    private static ulong Hash(string text) => Mix(Fnv.Hash(text));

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
        string text => OfText(text),
        Enum value => new(default, new(Enums.GetOrAdd(value.GetType(), DefinitionOf), OfInteger(value))),
        not null when withFields => OfFields(result),
        _ => default,
    };

    private static Outcome OfText(string text)
    {
        bool isWord = text.Length is > 0 and <= MaxWordLength && !text.AsSpan().ContainsAnyExcept(InWords);
        return new(default, new(StringKind, isWord ? Hash(text) : 1));
    }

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

    // An enum's names and numbers are its basis, because a deployment may change either.
    private static ulong DefinitionOf(Type type) => type.GetFields(BindingFlags.Public | BindingFlags.Static)
        .Aggregate(6UL, static (sum, value) => sum + Hash(FormattableString.Invariant($"{value.Name}={value.GetRawConstantValue()}")));

    private static Outcome OfFields(object result)
    {
        Witness numbers = default;
        Witness labels = default;
        foreach ((FieldInfo field, Outcome kind) in Fields.GetOrAdd(result.GetType(), FindFields))
        {
            Outcome value = OfValue(field.GetValue(result), withFields: false);
            numbers = Add(numbers, kind.Numbers.Basis, value.Numbers);
            labels = Add(labels, kind.Labels.Basis, value.Labels);
        }

        return new(numbers, labels);

        static Witness Add(Witness sum, ulong name, Witness value) =>
            name == 0 ? sum : new(sum.Basis + name, sum.Hash + Mix(name + value.Hash));
    }

    // The fields of the framework's types and of iterators are left out, because the caller does not receive them.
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
        : type.IsEnum || type == typeof(string) ? new(default, new(Hash(name) + (type.IsEnum ? DefinitionOf(type) : StringKind), 0))
        : default;
}
