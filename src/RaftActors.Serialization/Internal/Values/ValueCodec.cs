using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Akka.Actor;

namespace RaftActors.Internal.Values;

/// <summary>
/// The serializer's main entry point: checks declarations, and chooses a value's format. That is <see cref="ValueFormat"/>, or
/// <see cref="AkkaFormat"/> for a type that has a serializer of its own or needs the <see cref="LegacyFallback"/>. Thread-safe.
/// </summary>
internal sealed class ValueCodec
{
    public const byte Null = 0;
    public const string NotTyped = "These bytes were not written by a typed stream: all clients of the stream must use the typed API.";

    private const int MaxDescribedBytes = 4096;

    private static readonly ConditionalWeakTable<ExtendedActorSystem, ValueCodec> Codecs = [];

    private readonly ExtendedActorSystem _system;
    private readonly IValueRules _rules;
    private readonly AkkaFormat _akka;
    private readonly LegacyFallback _fallback;

    private ValueCodec(ExtendedActorSystem system, IValueRules rules) =>
        (_system, _rules, _akka, _fallback) = (system, rules, new(system), new(rules));

    /// <summary>An actor system has one codec, so that its serializer bindings are looked up only once.</summary>
    public static ValueCodec Of(ExtendedActorSystem system, Func<ExtendedActorSystem, IValueRules> rules) =>
        Codecs.GetOrAdd(system, static (system, rules) => new ValueCodec(system, rules(system)), rules);

    /// <summary>For findings that turn up while a value is written.</summary>
    public static void Warn(ExtendedActorSystem system, IEnumerable<string> findings)
    {
        if (Codecs.TryGetValue(system, out ValueCodec? codec))
        {
            codec._rules.Warn(findings);
        }
    }

    /// <summary>An encoded value as one line for people. It needs none of the application's types and never throws.</summary>
    public static string Describe(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [Null] => "null",
        [ValueFormat.Kind, ..] => Printable(bytes[1..]),
        [AkkaFormat.LegacyKind or AkkaFormat.BoundKind, ..]
            when AkkaFormat.TrySplit(bytes, out int serializer, out string manifest, out ReadOnlySpan<byte> payload) =>
            $"{Printable(payload)} (Akka serializer {serializer}, manifest '{Printable(Encoding.UTF8.GetBytes(manifest))}')",
        _ => Printable(bytes),
    };

    public static string Printable(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) && ValueFormat.Excerpt(bytes, MaxDescribedBytes) is var text && !text.Any(char.IsControl)
            ? text
            : $"{bytes.Length} bytes: {Convert.ToHexString(bytes[..Math.Min(bytes.Length, MaxDescribedBytes / 2)])}";

    /// <summary>Changes when a type or member below the root is added, removed or renamed, but not when it moves.</summary>
    public static ulong Fingerprint(Type root)
    {
        IEnumerable<string> declarations = ShapeAnalysis.Reachable(root, withSubtypes: true).SelectMany(
            r => r.Shape.Parts.Select(p => $"{p.Name}:{TypeNames.Display(p.Type)}").Append(string.Empty),
            (r, part) => $"{TypeNames.Display(r.Shape.Type)}.{part}");
        return ValueDigest.OfBytes(Encoding.UTF8.GetBytes(string.Join('\n', declarations.Order(StringComparer.Ordinal))));
    }

    /// <summary>True if <see cref="IsPlainReply"/> holds for every value that can be declared with this type.</summary>
    public static bool IsAlwaysPlain(Type declared) => PlainData.ByProperties.CoversAll(declared);

    /// <inheritdoc cref="DeclarationCheck.Run"/>
    public void Check(IEnumerable<Type> contracts, bool mayBeOld) =>
        new DeclarationCheck(_akka, _fallback, _rules).Run(contracts, mayBeOld);

    /// <exception cref="RaftSerializationException">The value would not arrive unchanged.</exception>
    public byte[] Encode(object? value, Shape declared, ValueUse use, FinalizedForm? form = null) => value switch
    {
        null => [Null],
        _ when _akka.IsBound(value.GetType()) => _akka.Encode(value, AkkaFormat.BoundKind),

        // Only a request is checked for types that its reader could not create, and so falls back whenever it has to.
        _ when use == ValueUse.Reply && _fallback.Carries(value.GetType()) => EncodeExactOrOld(value, declared, ValueUse.Request, form),
        _ => EncodeExactOrOld(value, declared, use, form),
    };

    /// <summary>True if encoding this result or answer would certainly run none of the application's code.</summary>
    public bool IsPlainReply(object? reply) => reply is null or int or long or bool or string
        || (_akka.IsBound(reply.GetType()) ? PlainData.ByProperties : PlainData.ByFields).Covers(reply);

    /// <summary>A snapshot. It counts only when <paramref name="readBack"/>, if there is one, has not thrown.</summary>
    /// <exception cref="RaftSerializationException">It cannot be encoded, or does not read back equal.</exception>
    public byte[] EncodeState(object state, Shape declared, out Action? readBack)
    {
        readBack = null;
        if (_akka.IsBound(state.GetType()))
        {
            return EncodeBoundState(state, declared);
        }

        return _fallback.Carries(state.GetType())
            ? EncodeExactOrOld(state, declared, ValueUse.State)
            : ValueFormat.Encode(state, declared, ValueUse.State, _system, out readBack);
    }

    /// <summary>Null unless the state is written in <see cref="ValueFormat"/>, and that can be done later.</summary>
    public CapturedState? Capture(object? state, Shape declared, bool withValues = true) =>
        state is not null && CanDigest(state.GetType()) ? CapturedState.Of(state, declared, _system, withValues) : null;

    /// <summary>The state as a snapshot of it would be loaded. It shares nothing mutable with the original.</summary>
    /// <exception cref="RaftSerializationException">A snapshot would lose something.</exception>
    public object Copy(object state, Shape declared)
    {
        if (CanDigest(state.GetType()) && GraphCopy.Of(state, declared, _system) is { } copy)
        {
            return copy;
        }

        byte[] bytes = EncodeState(state, declared, out Action? readBack);
        readBack?.Invoke();
        return Decode(bytes, declared, ValueUse.State)!;
    }

    /// <exception cref="NewerVersionNeededException">The bytes name something that the application does not have.</exception>
    /// <exception cref="InvalidDataException">The bytes are not of this format.</exception>
    public object? Decode(ReadOnlyMemory<byte> bytes, Shape declared, ValueUse use) => bytes.Span switch
    {
        [ValueFormat.Kind, ..] => ValueFormat.Decode(bytes, declared, use, _system),
        [AkkaFormat.LegacyKind or AkkaFormat.BoundKind, ..] => _akka.Decode(bytes.Span, declared, use),
        [Null] => null,
        _ => throw new InvalidDataException(NotTyped),
    };

    /// <summary>False if one of Akka's serializers decides what belongs to a state of this type.</summary>
    public bool CanDigest(Type state) => !_akka.IsBound(state) && !_fallback.Carries(state);

    /// <summary>A digest of the state; null if it cannot be encoded, or if a bound serializer decides what belongs to it.</summary>
    /// <param name="save">Called at least twice, to tell what the state keeps from what each call makes.</param>
    /// <param name="declared">The type of the state.</param>
    /// <param name="form">Its names count, and only the members that it has; null for this build's.</param>
    /// <param name="layout">Is filled in.</param>
    public ulong? Digest(Func<object> save, Shape declared, FinalizedForm? form = null, DigestLayout? layout = null)
    {
        if (save() is not { } state || _akka.IsBound(state.GetType()))
        {
            return null;
        }

        try
        {
            using ValueWriter first = ValueWriter.Rent(_system, ValueUse.Comparison);
            first.WriteRoot(state, declared);
            ulong digest = Digest(save(), declared, first.Seen, form, layout);

            // A callback that reads a clock would give every member another digest.
            return first.Traits.HasFlag(ValueTraits.IsPacked) && digest != Digest(save(), declared, first.Seen, form, null) ? null : digest;
        }
        catch (RaftSerializationException)
        {
            return null;
        }
    }

    private ulong Digest(object state, Shape declared, IReadOnlySet<object> kept, FinalizedForm? form, DigestLayout? layout)
    {
        using ValueWriter writer = ValueWriter.Rent(_system, ValueUse.Comparison);
        writer.Order = new SequenceOrder(kept, layout);
        writer.Translation = form is null ? null : new Translation(form, ValueUse.Comparison);
        return ValueDigest.Of(writer.WriteRoot(state, declared), EqualityMode.Content);
    }

    /// <summary>A value in <see cref="ValueFormat"/>, unless it needs the <see cref="LegacyFallback"/>.</summary>
    private byte[] EncodeExactOrOld(object value, Shape declared, ValueUse use, FinalizedForm? form = null)
    {
        try
        {
            return form is null
                ? ValueFormat.Encode(value, declared, use, _system)
                : new Translation(form, use).Write(value, declared, _system);
        }
        catch (RaftSerializationException refusal) when (_fallback.Carries(value.GetType()))
        {
            return _fallback.Encode(value, refusal, _akka, _system);
        }
    }

    private byte[] EncodeBoundState(object state, Shape declared)
    {
        byte[] bytes = _akka.Encode(state, AkkaFormat.LegacyKind);
        string? difference;
        try
        {
            // A state whose fields are not plain data can only be checked for being readable.
            object? copy = Decode(bytes, declared, ValueUse.State);
            difference = state.Equals(copy) || Comparable(state) is not { } expected
                ? null
                : ValueFormat.Difference(expected, copy, Shape.Any, EqualityMode.Content, _system);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            difference = e.Message;
        }

        return difference is null ? bytes : throw new RaftSerializationException(
            $"{TypeNames.Display(state.GetType())} does not read back as its Akka serializer wrote it: {difference}. "
            + "Fix the serializer, or mark a field that it omits on purpose with [NonSerialized].");
    }

    private byte[]? Comparable(object value)
    {
        try
        {
            return ValueFormat.Write(value, Shape.Any, ValueUse.Comparison, _system, out _);
        }
        catch (RaftSerializationException)
        {
            return null;
        }
    }
}
