using System.Text;
using Akka.Actor;
using RaftActors.Features.Commands;
using RaftActors.Internal.Values;
using RaftActors.Storage;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>
/// Encodes and decodes the commands, queries and replies of typed streams. The first byte is the kind: 0 null; 1 and 4
/// <see cref="AkkaFormat"/>; 3 <see cref="ValueFormat"/>; 2 a rejection and 5 a reply that could not be encoded, both followed by the
/// reason as UTF-8; 6 a refusal with its code and reason, and 7 an overload with its reason, decided when the entry was applied; 8 the
/// <see cref="SchemaQuery"/>; 9 a query for a page of a subscription; 10 an <see cref="OperatorChange"/>. Thread-safe.
/// </summary>
internal sealed class ObjectCodec(ExtendedActorSystem system)
{
    /// <summary>The first byte of an encoded query by which a subscriber asks for its next page of applied commands.</summary>
    public const byte PageQuery = 9;

    /// <summary>The first byte of a reply that says that the state machine rejected the request. The reason follows as UTF-8.</summary>
    private const byte Rejection = 2;

    /// <summary>
    /// The first byte of a reply that says that the request was carried out, but its result could not be encoded. The reason follows as
    /// UTF-8.
    /// </summary>
    private const byte Failure = 5;

    /// <summary>
    /// The first byte of a reply by which the runtime refuses a command when its entry is applied. A <see cref="RefusalCode"/> and the
    /// reason follow.
    /// </summary>
    private const byte Refusal = 6;

    /// <summary>
    /// The first byte of a reply that says that a limit was reached when the entry was applied. The reason follows as UTF-8.
    /// </summary>
    private const byte Overload = 7;

    /// <summary>
    /// The encoded query for the stream's finalized <see cref="Schema"/>: the recorded description of the types that all members can read.
    /// The runtime answers it without the application's code, and with an empty result if none is recorded.
    /// </summary>
    public static ReadOnlyMemory<byte> SchemaQuery { get; } = new byte[] { 8 };

    /// <summary>The actor system whose serializers and actor references the values use.</summary>
    public ExtendedActorSystem System => system;

    /// <summary>The codec for messages that hold an application's value, as opposed to a rejection or refusal.</summary>
    public ValueCodec Values { get; } = ValueCodec.Of(system, static s => new TypedStreamRules(s));

    /// <summary>
    /// Encodes the reply to a request that the state machine has rejected. The client gets a <see cref="CommandRejectedException"/>.
    /// </summary>
    public static byte[] EncodeRejection(string reason) => [Rejection, .. Encoding.UTF8.GetBytes(reason)];

    /// <summary>
    /// Encodes the reply to a command that the runtime refuses when its entry is applied. The client gets a
    /// <see cref="ProposalFailedException"/>.
    /// </summary>
    public static byte[] EncodeRefusal(RefusalCode code, string reason) => [Refusal, (byte)code, .. Encoding.UTF8.GetBytes(reason)];

    /// <summary>
    /// Encodes the reply to a command that is not applied because a limit is reached. The client gets an <see cref="Overloaded"/> failure.
    /// </summary>
    public static byte[] EncodeOverload(string reason) => [Overload, .. Encoding.UTF8.GetBytes(reason)];

    /// <summary>Encodes a reply whose value is null.</summary>
    public static byte[] EncodeNull() => [ValueCodec.Null];

    /// <summary>True if an encoded reply is the state machine's rejection of the request.</summary>
    public static bool IsRejection(ReadOnlySpan<byte> reply) => reply is [Rejection, ..];

    /// <summary>True if an encoded reply says that the command threw and was skipped.</summary>
    public static bool IsCommandFailure(ReadOnlySpan<byte> reply) => reply is [Refusal, (byte)RefusalCode.CommandFailed, ..];

    /// <summary>
    /// Creates the exception for an encoded rejection. One that comes from SQLite is marked as an expected failure of this library.
    /// </summary>
    public static CommandRejectedException DecodeRejection(ReadOnlySpan<byte> reply)
    {
        CommandRejectedException rejection = new(Encoding.UTF8.GetString(reply[1..]));
        return rejection.Message.StartsWith(SqliteRejection.Tag, StringComparison.Ordinal) ? OwnFailure.Mark(rejection) : rejection;
    }

    /// <summary>Finds a rejection in an exception or its inner exceptions; null if there is none.</summary>
    public static CommandRejectedException? RejectionIn(Exception? failure) => failure switch
    {
        null => null,
        CommandRejectedException rejection => rejection,
        _ => RejectionIn(failure.InnerException),
    };

    /// <summary>
    /// Throws the client's exception if a reply is an encoding failure, a refusal or an overload. Values and rejections pass.
    /// </summary>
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

    /// <summary>Returns a readable text for an encoded command or reply, for logs and tools, without deserializing it.</summary>
    public static string Describe(ReadOnlySpan<byte> bytes)
    {
        if (IsRejection(bytes))
        {
            return $"rejected: {ValueCodec.Printable(bytes[1..])}";
        }

        return OperatorChange.Is(bytes) ? "an operator's change" : ValueCodec.Describe(bytes);
    }

    /// <summary>Throws if the declaration of a type, or of one of its subtypes, shows that its values cannot be stored.</summary>
    public void Check(Type contract) => Values.Check([contract], mayBeOld: true);

    /// <summary>
    /// Serializes a command for the log, with the state machine version that it requires. A command with an idempotency key is wrapped in
    /// an envelope with that key. <paramref name="declared"/> describes the stream's command type; a command of another type throws.
    /// </summary>
    /// <exception cref="RaftSerializationException">The command would not arrive unchanged.</exception>
    public byte[] EncodeCommand(object command, Shape declared)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (command is IdempotentCommand { Command: not IdempotentCommand } keyed)
        {
            CommandEnvelope.CheckKey(keyed.Key, "An idempotency key", "key");
            return CommandEnvelope.Wrap(EnvelopeKind.Idempotent, 0, keyed.Key, EncodeCommand(keyed.Command, declared));
        }

        if (!declared.Type.IsInstanceOfType(command))
        {
            throw new ArgumentException($"This stream takes commands of type {declared.Type}, not {command.GetType()}.", nameof(command));
        }

        return CommandVersion.Wrap(RequiredVersions.Of(command), Values.Encode(command, declared, ValueUse.Request));
    }

    /// <summary>Serializes a query, which may be of any type.</summary>
    public byte[] EncodeQuery(object? query) => Values.Encode(query, Shape.Any, ValueUse.Request);

    /// <summary>
    /// Serializes a result or answer. An exception becomes a reply too: a rejection if it is one, and otherwise a failure whose text begins
    /// with <paramref name="ifItFails"/>.
    /// </summary>
    public byte[] EncodeReply(
        object? reply, Shape declared, string ifItFails, FinalizedForm? form = null, Func<Exception, string?>? whyRejected = null)
    {
        try
        {
            return Values.Encode(reply, declared, ValueUse.Reply, form);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The body of a handler that is an iterator runs only now, so the exception may be its rejection.
            return (RejectionIn(e)?.Message ?? ReasonIn(e)) is { } reason
                ? EncodeRejection(reason)
                : [Failure, .. Encoding.UTF8.GetBytes($"{ifItFails} {e.Message}")];
        }

        string? ReasonIn(Exception? failure) => failure is null ? null : whyRejected?.Invoke(failure) ?? ReasonIn(failure.InnerException);
    }

    /// <summary>Deserializes a result or answer for the client, or throws the exception that the reply stands for.</summary>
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

    /// <summary>
    /// Deserializes a command, query or reply; null if it was null. <paramref name="declared"/> describes the type that it was declared
    /// with.
    /// </summary>
    public object? Decode(ReadOnlyMemory<byte> bytes, Shape declared, ValueUse use) => Values.Decode(bytes, declared, use);

    /// <summary>Deserializes a value that must be an instance of the declared type. Null or any other type throws.</summary>
    public object DecodeInstance(ReadOnlyMemory<byte> bytes, Shape declared, ValueUse use)
    {
        object? value = Decode(bytes, declared, use);
        return declared.Type.IsInstanceOfType(value)
            ? value
            : throw new InvalidDataException($"Expected {declared.Type}, found {value?.GetType().ToString() ?? "null"}.");
    }
}
