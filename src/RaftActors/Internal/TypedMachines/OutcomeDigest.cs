using System.Collections.Concurrent;
using System.Reflection;
using System.Text;
using RaftActors.Features.Comparison;
using RaftActors.Hashing;
using RaftActors.Internal.Values;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.TypedMachines;

/// <summary>
/// Sums up which commands were rejected, and the numbers in the results of the others, since the state was last saved. That is all that
/// shows of a state without a hash, and it depends on no shape or hash function.
/// </summary>
internal sealed class OutcomeDigest
{
    private static readonly ConcurrentDictionary<Type, (FieldInfo Field, ulong Name)[]> NumberFields = new();
    private static readonly ConcurrentDictionary<Type, ulong> CommandNames = new();

    private readonly HashSet<ulong> _seenKinds = [];
    private ulong _lastKind;
    private ulong _entries;
    private ulong _rejections;
    private ulong _kinds;
    private ulong _numbers;

    /// <summary>Comparable if the same entries were counted, and their results have the same types.</summary>
    public Witness Results => new(Mix(_entries + 1) + _kinds, _rejections + _numbers);

    /// <summary>Comparable if the same entries were counted.</summary>
    public Witness Rejections => new(Mix(_entries + 2), _rejections);

    /// <summary>A deployment may give one command the type of result that another has already, so the kind includes the command.</summary>
    public static Witness OfCommand<TResult>(Type command, TResult result, bool withFields) =>
        Of(result, withFields) is { Basis: not 0 } numbers
            ? numbers with { Basis = Mix(numbers.Basis + CommandNames.GetOrAdd(command, NameOf)) }
            : default;

    /// <summary>The kind and the value of a result's numbers; zero if it has none. It runs none of the application's code.</summary>
    /// <param name="result">Of a command.</param>
    /// <param name="withFields">Those directly inside an object count too, which takes reflection.</param>
    public static Witness Of<TResult>(TResult result, bool withFields) => result switch
    {
        long number => new(1, (ulong)number),
        int number => new(1, (ulong)number),
        bool flag => new(2, flag ? 1UL : 0),
        double number => new(3, BitConverter.DoubleToUInt64Bits(double.IsNaN(number) ? double.NaN : number)),
        float number => Of((double)number, withFields),
        decimal number => new(4, OfDecimal(number)),
        ulong number => new(1, number),
        not null when withFields => OfFields(result),
        _ => default,
    };

    /// <param name="entry">The command's.</param>
    /// <param name="result">Null if it was rejected, or did not reach its handler.</param>
    public void Add(LogIndex entry, Witness? result)
    {
        ulong index = Mix((ulong)entry.Value);
        _entries += index;
        if (result is not { } numbers)
        {
            _rejections += index;
        }
        else
        {
            // A set, so that a command which is now rejected does not make the sums incomparable.
            _kinds += numbers.Basis != _lastKind && numbers.Basis != 0 && _seenKinds.Add(numbers.Basis) ? Mix(numbers.Basis) : 0;
            (_lastKind, _numbers) = (numbers.Basis, _numbers + Mix(index + numbers.Hash));
        }
    }

    /// <summary>A snapshot is taken, and a replay will begin here.</summary>
    public void Reset()
    {
        (_entries, _rejections, _kinds, _lastKind, _numbers) = (0, 0, 0, 0, 0);
        _seenKinds.Clear();
    }

    private static ulong NameOf(Type command) => Fnv.Hash(Encoding.UTF8.GetBytes(command.Name));

    private static ulong OfDecimal(decimal number)
    {
        Span<int> parts = stackalloc int[4];
        decimal.GetBits(number, parts);
        return Mix(((ulong)(uint)parts[0] << 32) | (uint)parts[1]) + (((ulong)(uint)parts[2] << 32) | (uint)parts[3]);
    }

    private static Witness OfFields(object result)
    {
        (ulong kinds, ulong numbers) = (0, 0);
        foreach ((FieldInfo field, ulong name) in NumberFields.GetOrAdd(result.GetType(), FindFields))
        {
            (kinds, numbers) = (kinds + name, numbers + Mix(name + Of(field.GetValue(result), withFields: false).Hash));
        }

        return new(kinds, numbers);
    }

    // Only what the caller gets: the fields of the framework's types and an iterator's are none of that.
    private static (FieldInfo, ulong)[] FindFields(Type type) => ApplicationTypes.IsFramework(type.Assembly) || type.Name.StartsWith('<')
        ? []
        : [
            .. from member in ShapeAnalysis.FieldsOf(type)
               let kind = Nullable.GetUnderlyingType(member.Field.FieldType) ?? member.Field.FieldType
               where kind.IsPrimitive || kind == typeof(decimal)
               select (member.Field, Mix(Fnv.Hash(Encoding.UTF8.GetBytes($"{member.Name} {kind.Name}")))),
        ];
}
