using System.Text;
using Akka.Actor;
using RaftActors.Features.Commands;
using RaftActors.Internal.Values;
using RaftActors.Storage;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>
/// The objects of typed streams as bytes. The first byte is the kind: 0 null; 1 and 4 <see cref="AkkaFormat"/>; 3
/// <see cref="ValueFormat"/>; 2 a rejection and 5 a reply that could not be encoded, both followed by the reason as UTF-8; 6 a
/// refusal with its code and reason, and 7 an overload with its reason, decided when the entry was applied; 8 the
/// <see cref="SchemaQuery"/>; 9 a query for a page of a subscription; 10 an <see cref="OperatorChange"/>. Thread-safe.
/// </summary>
internal sealed class ObjectCodec(ExtendedActorSystem system)
{
    public const byte PageQuery = 9;

    private const byte Rejection = 2;
    private const byte Failure = 5;
    private const byte Refusal = 6;
    private const byte Overload = 7;

    /// <summary>A query that the runtime answers with the finalized <see cref="Schema"/>, which is empty if none is recorded.</summary>
    public static ReadOnlyMemory<byte> SchemaQuery { get; } = new byte[] { 8 };

    public ExtendedActorSystem System => system;

    /// <summary>For the kinds that hold a value.</summary>
    public ValueCodec Values { get; } = ValueCodec.Of(system, static s => new TypedStreamRules(s));

    public static byte[] EncodeRejection(string reason) => [Rejection, .. Encoding.UTF8.GetBytes(reason)];

    public static byte[] EncodeRefusal(RefusalCode code, string reason) => [Refusal, (byte)code, .. Encoding.UTF8.GetBytes(reason)];

    public static byte[] EncodeOverload(string reason) => [Overload, .. Encoding.UTF8.GetBytes(reason)];

    public static byte[] EncodeNull() => [ValueCodec.Null];

    public static bool IsRejection(ReadOnlySpan<byte> reply) => reply is [Rejection, ..];

    public static bool IsCommandFailure(ReadOnlySpan<byte> reply) => reply is [Refusal, (byte)RefusalCode.CommandFailed, ..];

    public static CommandRejectedException DecodeRejection(ReadOnlySpan<byte> reply)
    {
        CommandRejectedException rejection = new(Encoding.UTF8.GetString(reply[1..]));
        return rejection.Message.StartsWith(SqliteRejection.Tag, StringComparison.Ordinal) ? OwnFailure.Mark(rejection) : rejection;
    }

    public static CommandRejectedException? RejectionIn(Exception? failure) =>
        failure is null ? null : failure as CommandRejectedException ?? RejectionIn(failure.InnerException);

    public static void ThrowIfFailure(ReadOnlySpan<byte> reply)
    {
        switch (reply)
        {
            case [Failure, .. var reason]:
                throw new RaftSerializationException(Encoding.UTF8.GetString(reason)) { IsApplied = true };
            case [Refusal, var code, .. var reason]:
                // Versions are checked before the log, so in the reply to an entry this code has no other cause.
                throw new ProposalFailedException(new ProposalRefused((RefusalCode)code, Encoding.UTF8.GetString(reason)))
                {
                    IsKeyInUse = (RefusalCode)code == RefusalCode.VersionNotEffective,
                };
            case [Overload, .. var reason]:
                throw new ProposalFailedException(new Overloaded(Encoding.UTF8.GetString(reason)));
        }
    }

    /// <inheritdoc cref="ValueCodec.Describe"/>
    public static string Describe(ReadOnlySpan<byte> bytes) =>
        IsRejection(bytes) ? $"rejected: {ValueCodec.Printable(bytes[1..])}"
        : OperatorChange.Is(bytes) ? "an operator's change"
        : ValueCodec.Describe(bytes);

    /// <summary>Refuses a type whose declaration, or that of a subtype, shows that it cannot be stored.</summary>
    public void Check(Type contract) => Values.Check([contract], mayBeOld: true);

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
            ? CommandVersion.Wrap(RequiredVersions.Of(command), Values.Encode(command, declared, ValueUse.Request))
            : throw new ArgumentException($"This stream takes commands of type {declared.Type}, not {command.GetType()}.", nameof(command));
    }

    public byte[] EncodeQuery(object? query) => Values.Encode(query, Shape.Any, ValueUse.Request);

    /// <summary>A result or answer, in a format that the sender of the request reads. A failure is encoded too.</summary>
    public byte[] EncodeReply(
        object? reply,
        Shape declared,
        ReadOnlySpan<byte> request,
        string ifItFails,
        FinalizedForm? form = null,
        Func<Exception, string?>? whyRejected = null)
    {
        try
        {
            return Values.EncodeReply(reply, declared, request, form);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The body of a handler that is an iterator runs only now.
            return (RejectionIn(e)?.Message ?? ReasonIn(e)) is { } reason
                ? EncodeRejection(reason)
                : [Failure, .. Encoding.UTF8.GetBytes($"{ifItFails} {e.Message}")];
        }

        string? ReasonIn(Exception? failure) => failure is null ? null : whyRejected?.Invoke(failure) ?? ReasonIn(failure.InnerException);
    }

    /// <exception cref="CommandRejectedException">The bytes are a rejection.</exception>
    /// <exception cref="RaftSerializationException">The request was carried out, but its reply is not available as this type.</exception>
    public T DecodeReply<T>(ReadOnlyMemory<byte> reply)
    {
        ThrowIfFailure(reply.Span);
        if (IsRejection(reply.Span))
        {
            throw DecodeRejection(reply.Span);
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

    /// <inheritdoc cref="ValueCodec.Decode"/>
    public object? Decode(ReadOnlyMemory<byte> bytes, Shape declared, ValueUse use) => Values.Decode(bytes, declared, use);

    /// <summary>Refuses null, and any other type than the declared one.</summary>
    public object DecodeInstance(ReadOnlyMemory<byte> bytes, Shape declared, ValueUse use)
    {
        object? value = Decode(bytes, declared, use);
        return declared.Type.IsInstanceOfType(value)
            ? value
            : throw new InvalidDataException($"Expected {declared.Type}, found {value?.GetType().ToString() ?? "null"}.");
    }
}
