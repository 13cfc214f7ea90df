using System.Collections.Concurrent;
using Akka.Actor;

namespace RaftActors.Internal.Values.Legacy;

/// <summary>
/// Akka's JSON serializer carried some types that the current format refuses, such as <see cref="Type"/> and XML. So that programs
/// of release 0.2.0 keep running, a value that declares one stays in the old format, provided that it reads back unchanged.
/// </summary>
internal sealed class LegacyFallback(IValueRules rules)
{
    // Json.NET fails on these, or writes them without their content.
    private static readonly Type[] NeverCarried =
    [
        typeof(Delegate), typeof(Stream), typeof(Task), typeof(Task<>), typeof(Random), typeof(CancellationToken), typeof(Lazy<>),
        typeof(nint), typeof(nuint), typeof(ILookup<,>),
    ];

    private readonly ConcurrentDictionary<Type, string?> _findings = new();

    public bool Carries(Type type) => FindingFor(type) is not null;

    /// <summary>The warning for a type that falls back; null for any other.</summary>
    public string? FindingFor(Type type) => _findings.GetOrAdd(type, static (type, rules) =>
        rules.MayBeOld(type) && ShapeAnalysis.FirstRefusal(Shape.OfInstance(type).Type) is (string path, RefusedShape refused)
        && !ShapeAnalysis.Reachable(type, through: UnmarkedMembers.IsInOldFormat).Any(r => IsNeverCarried(r.Shape.Type))
            ? $"{TypeNames.Display(type)} stays in the slower format of RaftActors 0.2.0 because of {path}: {refused.Reason}"
            : null, rules);

    /// <exception cref="RaftSerializationException">The old format would change the value too.</exception>
    public byte[] Encode(object value, RaftSerializationException refusal, AkkaFormat akka, ExtendedActorSystem system)
    {
        string? change;
        try
        {
            // First, because it has the limits of size that Akka's serializer lacks.
            byte[] expected = StorableParts(value, system, out ValueTraits traits);
            byte[] bytes = akka.Encode(value, AkkaFormat.LegacyKind);
            object copy = akka.DecodeAsReleased(bytes) ?? throw new InvalidDataException("it becomes null");
            byte[] actual = StorableParts(copy, system, out _), again = akka.Encode(copy, AkkaFormat.LegacyKind);

            // Each comparison sees what the other cannot: the one private fields, the other the members that are refused.
            change = traits.HasFlag(ValueTraits.HasLocalTime) ? "a local DateTime depends on the reader's time zone. Use UTC."
                : !AreAlike(expected, actual) ? ValueFormat.Contrast(expected, actual)
                : !HaveSameCharacters(bytes, again) ? ValueFormat.Contrast(bytes, again)
                : null;
            if (change is null)
            {
                rules.Warn([FindingFor(value.GetType())!]);
                return bytes;
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            change = e.Message;
        }

        throw new RaftSerializationException($"{refusal.Message} The format of RaftActors 0.2.0 would change it: {change}", refusal);
    }

    private static bool IsNeverCarried(Type type) => type.IsPointer || type.IsFunctionPointer
        || NeverCarried.Any(never => TypeNames.Derives(type, never));

    // The items of a hash table may come in another order.
    private static bool HaveSameCharacters(byte[] first, byte[] second)
    {
        int[] balance = new int[byte.MaxValue + 1];
        Array.ForEach(first, b => balance[b]++);
        Array.ForEach(second, b => balance[b]--);
        return !balance.AsSpan().ContainsAnyExcept(0);
    }

    private static bool AreAlike(byte[] first, byte[] second) =>
        ValueDigest.Of(first, EqualityMode.ExceptOrdinalOrder) == ValueDigest.Of(second, EqualityMode.ExceptOrdinalOrder);

    // In an array, because the value may itself be of a type that is refused.
    private static byte[] StorableParts(object value, ExtendedActorSystem system, out ValueTraits traits) =>
        ValueFormat.Write(new[] { value }, Shape.Any, ValueUse.StorableParts, system, out traits);
}
