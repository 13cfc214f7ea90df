using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Akka.Actor;
using RaftActors.Internal.Values;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Typed;

/// <summary>
/// The objects of typed streams as bytes. The first byte is the kind: 0 null; 1 and 4 <see cref="AkkaFormat"/>; 3
/// <see cref="ValueFormat"/>; 2 a rejection and 5 a reply that could not be encoded, both followed by the reason as UTF-8; 6 a
/// refusal with its code and reason, and 7 an overload with its reason, decided when the entry was applied; 8 the
/// <see cref="SchemaQuery"/>. Thread-safe.
/// </summary>
internal sealed class ObjectCodec(ExtendedActorSystem system)
{
    public const string NotTyped = "These bytes were not written by a typed stream: all clients of the stream must use the typed API.";

    private const byte Null = 0;
    private const byte Rejection = 2;
    private const byte Failure = 5;
    private const byte Refusal = 6;
    private const byte Overload = 7;
    private const int MaxDescribedBytes = 4096;

    // Typed views of a stream are made freely, and what is known about bindings should outlive them.
    private static readonly ConditionalWeakTable<ExtendedActorSystem, AkkaFormat> Formats = [];

    private readonly AkkaFormat _akka = Formats.GetValue(system, static s => new AkkaFormat(s));

    /// <summary>A query that the runtime answers with the finalized <see cref="Schema"/>, which is empty if none is recorded.</summary>
    public static ReadOnlyMemory<byte> SchemaQuery { get; } = new byte[] { 8 };

    public ExtendedActorSystem System => system;

    public static byte[] EncodeRejection(string reason) => [Rejection, .. Encoding.UTF8.GetBytes(reason)];

    public static byte[] EncodeRefusal(RefusalCode code, string reason) => [Refusal, (byte)code, .. Encoding.UTF8.GetBytes(reason)];

    public static byte[] EncodeOverload(string reason) => [Overload, .. Encoding.UTF8.GetBytes(reason)];

    public static byte[] EncodeNull() => [Null];

    public static bool IsRejection(ReadOnlySpan<byte> reply) => reply is [Rejection, ..];

    public static void ThrowIfFailure(ReadOnlySpan<byte> reply)
    {
        switch (reply)
        {
            case [Failure, .. var reason]:
                throw new RaftSerializationException(Encoding.UTF8.GetString(reason)) { IsApplied = true };
            case [Refusal, var code, .. var reason]:
                throw new ProposalFailedException(new ProposalRefused((RefusalCode)code, Encoding.UTF8.GetString(reason)));
            case [Overload, .. var reason]:
                throw new ProposalFailedException(new Overloaded(Encoding.UTF8.GetString(reason)));
        }
    }

    /// <summary>An encoded value as one line for people. It needs none of the application's types and never throws.</summary>
    public static string Describe(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [Null] => "null",
        [ValueFormat.Kind, ..] => Printable(bytes[1..]),
        [Rejection, ..] => $"rejected: {Printable(bytes[1..])}",
        [AkkaFormat.LegacyKind or AkkaFormat.BoundKind, ..]
            when AkkaFormat.TrySplit(bytes, out int serializer, out string manifest, out ReadOnlySpan<byte> payload) =>
            $"{Printable(payload)} (Akka serializer {serializer}, manifest '{Printable(Encoding.UTF8.GetBytes(manifest))}')",
        _ => Printable(bytes),
    };

    /// <summary>Refuses a type whose declaration, or that of a subtype, shows that it cannot be stored.</summary>
    public void Check(Type contract) => DeclarationCheck.Run(this, [contract], mayBeOld: true);

    /// <exception cref="RaftSerializationException">The command would not arrive unchanged.</exception>
    public byte[] EncodeCommand(object command, Shape declared)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (command is IdempotentCommand { Command: not IdempotentCommand } keyed)
        {
            CommandEnvelope.CheckKey(keyed.Key, "An idempotency key", "key");
            return CommandEnvelope.Wrap(EnvelopeKind.Idempotent, 0, keyed.Key, EncodeCommand(keyed.Command, declared));
        }

        return declared.Type.IsInstanceOfType(command)
            ? CommandVersion.Wrap(command, Encode(command, declared, ValueUse.Request))
            : throw new ArgumentException($"This stream takes commands of type {declared.Type}, not {command.GetType()}.", nameof(command));
    }

    public byte[] EncodeQuery(object? query) => Encode(query, Shape.Any, ValueUse.Request);

    /// <summary>A result or answer, in a format that the sender of the request reads. A failure is encoded too.</summary>
    public byte[] EncodeReply(object? reply, Shape declared, ReadOnlySpan<byte> request, string ifItFails, FinalizedForm? form = null)
    {
        try
        {
            return reply is not null && IsLegacy(request)
                ? EncodeLegacyReply(reply, declared)
                : Encode(reply, declared, ValueUse.Reply, form);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The body of a handler that is an iterator runs only now.
            return RejectionIn(e) is { } rejection
                ? EncodeRejection(rejection.Message)
                : [Failure, .. Encoding.UTF8.GetBytes($"{ifItFails} {e.Message}")];
        }
    }

    /// <summary>True if <see cref="EncodeReply"/> would certainly run none of the application's code.</summary>
    public bool IsPlainReply(object? reply, ReadOnlySpan<byte> request) => reply is null
        || (IsLegacy(request) || _akka.IsBound(reply.GetType()) ? PlainData.ByProperties : PlainData.ByFields).Covers(reply);

    /// <summary>A snapshot. It counts only when <paramref name="readBack"/>, if there is one, has not thrown.</summary>
    /// <exception cref="RaftSerializationException">It cannot be encoded, or does not read back equal.</exception>
    public byte[] EncodeState(object state, Shape declared, bool exact, out Action? readBack)
    {
        readBack = null;
        if (_akka.IsBound(state.GetType()))
        {
            return EncodeBoundState(state, declared);
        }

        if (LegacyFallback.Carries(state.GetType()) && (exact || Comparable(state) is null))
        {
            return _akka.EncodeExactOrOld(state, declared, ValueUse.State);
        }

        if (exact)
        {
            return ValueFormat.Encode(state, declared, ValueUse.State, system, out readBack);
        }

        return WhatLegacyChanges(state, Likeness.Exact, out byte[]? legacy) is null
            ? legacy!
            : _akka.Attach(EncodeLegacy(state, Likeness.ExceptOrdinalOrder), ValueFormat.Encode(state, declared, ValueUse.State, system));
    }

    /// <summary>A command or query in the format of release 0.2.0; null if it is in that format already.</summary>
    /// <exception cref="RaftSerializationException">That format would change it.</exception>
    public byte[]? ToLegacy(ReadOnlyMemory<byte> request, Shape declared) => request.Span switch
    {
        [ValueFormat.Kind, ..] => EncodeLegacy(Decode(request, declared, ValueUse.Request)!, Likeness.Exact),
        [AkkaFormat.BoundKind, .. var rest] => [AkkaFormat.LegacyKind, .. rest],
        _ => null,
    };

    /// <exception cref="CommandRejectedException">The bytes are a rejection.</exception>
    /// <exception cref="RaftSerializationException">The request was carried out, but its reply is not available as this type.</exception>
    public T DecodeReply<T>(ReadOnlyMemory<byte> reply)
    {
        ThrowIfFailure(reply.Span);
        if (IsRejection(reply.Span))
        {
            throw new CommandRejectedException(Encoding.UTF8.GetString(reply.Span[1..]));
        }

        try
        {
            object? value = Decode(reply, Declared<T>.Shape, ValueUse.Reply);
            return value is null && default(T) is not null ? throw new InvalidDataException("It is null.") : (T)value!;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            string message = $"The request was carried out, but its reply cannot be read as {TypeNames.Display(typeof(T))}. {e.Message}";
            throw new RaftSerializationException(message, e) { IsApplied = true };
        }
    }

    /// <exception cref="NewerVersionNeededException">The bytes name something that the application does not have.</exception>
    /// <exception cref="InvalidDataException">The bytes are not of this format.</exception>
    public object? Decode(ReadOnlyMemory<byte> bytes, Shape declared, ValueUse use) => bytes.Span switch
    {
        [ValueFormat.Kind, ..] => ValueFormat.Decode(bytes, declared, use, system),
        [AkkaFormat.LegacyKind or AkkaFormat.BoundKind, ..] => _akka.Decode(bytes.Span, declared, use),
        [Null] => null,
        _ => throw new InvalidDataException(NotTyped),
    };

    public bool IsBound(Type type) => _akka.IsBound(type);

    private static bool IsLegacy(ReadOnlySpan<byte> request) => request is [AkkaFormat.LegacyKind or Null, ..];

    private static CommandRejectedException? RejectionIn(Exception? failure) =>
        failure is null ? null : failure as CommandRejectedException ?? RejectionIn(failure.InnerException);

    private static string Printable(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) && ValueFormat.Excerpt(bytes, MaxDescribedBytes) is var text && !text.Any(char.IsControl)
            ? text
            : $"{bytes.Length} bytes: {Convert.ToHexString(bytes[..Math.Min(bytes.Length, MaxDescribedBytes / 2)])}";

    private byte[] Encode(object? value, Shape declared, ValueUse use, FinalizedForm? form = null) => value switch
    {
        null => [Null],
        _ when _akka.IsBound(value.GetType()) => _akka.Encode(value, AkkaFormat.BoundKind),
        _ => _akka.EncodeExactOrOld(value, declared, use, form),
    };

    private byte[] EncodeLegacy(object value, Likeness by) => WhatLegacyChanges(value, by, out byte[]? legacy) is { } change
        ? throw new RaftSerializationException(
            $"Until all members are upgraded, the old format is used, "
            + $"and it would change this {TypeNames.Display(value.GetType())}: {change}")
        : legacy!;

    // The request may be from an old client, or from a new one during an upgrade.
    private byte[] EncodeLegacyReply(object reply, Shape declared)
    {
        if (reply is int or long or bool || _akka.IsBound(reply.GetType()))
        {
            return _akka.Encode(reply, AkkaFormat.LegacyKind);
        }

        // What follows encodes the reply several times, and a lazy sequence must run once.
        reply = PlainData.ByFields.Covers(reply) ? reply : Evaluated(reply, declared);
        if (Comparable(reply) is null)
        {
            return _akka.Encode(reply, AkkaFormat.LegacyKind);
        }

        if (WhatLegacyChanges(reply, Likeness.Exact, out byte[]? legacy) is null)
        {
            return legacy!;
        }

        byte[] exact = Encode(reply, declared, ValueUse.Reply);
        return legacy is null ? exact : _akka.Attach(legacy, exact);
    }

    /// <summary>A copy whose lazy sequences are lists, or the reply itself if only the old format can carry it.</summary>
    private object Evaluated(object reply, Shape declared)
    {
        try
        {
            return Decode(Encode(reply, declared, ValueUse.Reply), declared, ValueUse.Reply)!;
        }
        catch (Exception e) when (e is RaftSerializationException or InvalidDataException or NewerVersionNeededException
            && RejectionIn(e) is null)
        {
            return reply;
        }
    }

    private string? WhatLegacyChanges(object value, Likeness by, out byte[]? legacy)
    {
        legacy = null;
        byte[] expected = ValueFormat.Write(value, Shape.Any, ValueUse.Comparison, system, out ValueTraits traits);
        try
        {
            legacy = _akka.Encode(value, AkkaFormat.LegacyKind);
            return traits.HasFlag(ValueTraits.HasLocalTime)
                ? "a local DateTime depends on the reader's time zone. Use UTC."
                : ValueFormat.Difference(expected, _akka.DecodeAsReleased(legacy), Shape.Any, by, system);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return $"it cannot be read back: {e.Message}";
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
                : ValueFormat.Difference(expected, copy, Shape.Any, Likeness.Content, system);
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
            return ValueFormat.Write(value, Shape.Any, ValueUse.Comparison, system, out _);
        }
        catch (RaftSerializationException)
        {
            return null;
        }
    }
}
