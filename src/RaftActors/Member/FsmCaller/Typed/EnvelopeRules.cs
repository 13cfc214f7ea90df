using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Tables;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// Checks a command's envelope, the prefix with its timestamp, idempotency key or timer, against the runtime's <see cref="StreamTables"/>,
/// and turns their decision into a reply in the typed format.
/// </summary>
internal static class EnvelopeRules
{
    /// <summary>
    /// Lets the runtime's tables decide whether a command is applied, by the timestamp, idempotency key or timer in its envelope. That also
    /// advances their time. Returns null if it is, and otherwise the reply that replaces its result, such as the first reply for a repeated
    /// key.
    /// </summary>
    /// <param name="tables">The stream's tables.</param>
    /// <param name="envelope">The entry.</param>
    /// <param name="codec">Null if nobody wants the reply. It never decides whether the command is applied.</param>
    public static byte[]? Admit(StreamTables tables, in CommandEnvelope envelope, MachineCodec? codec) => tables.Admit(envelope) switch
    {
        null => null,
        NotApplied.Recorded => ObjectCodec.EncodeNull(),
        NotApplied.Overloaded overloaded => ObjectCodec.EncodeOverload(overloaded.Reason),
        NotApplied.Invalid invalid => ObjectCodec.EncodeRefusal(RefusalCode.Invalid, invalid.Reason),
        KeyInUse used when codec is not null =>
            Answer(used.First, CommandVersion.Unwrap(envelope.Command), tables.Get<IdempotencyTable>(), codec),
        _ => [],
    };

    /// <summary>
    /// Stores the reply to an admitted command under its idempotency key, if it has one, so that a repetition gets the same reply.
    /// </summary>
    public static void Remember(StreamTables tables, in CommandEnvelope envelope, byte[] reply)
    {
        if (envelope.Kind == EnvelopeKind.Idempotent)
        {
            IdempotencyTable keys = tables.Get<IdempotencyTable>();
            ReadOnlySpan<byte> command = CommandVersion.Unwrap(envelope.Command).Span;
            keys.Add(new(tables.Time, KeyedCommand.DigestOf(command), envelope.Key, reply, KeyedCommand.OutlineOf(command, keys)));
        }
    }

    /// <summary>
    /// Returns the reply to a command whose idempotency key is in use: the first reply if it is the same command, also in the form of an
    /// earlier build, and otherwise a refusal.
    /// </summary>
    private static byte[] Answer(IdempotencyTable.Record first, ReadOnlyMemory<byte> command, IdempotencyTable keys, MachineCodec codec)
    {
        bool isSameContent = first.Command == KeyedCommand.DigestOf(command.Span);
        if (isSameContent && (first.Outline is null || first.Outline == KeyedCommand.OutlineOf(command.Span, keys)))
        {
            return first.Reply;
        }

        try
        {
            if (command.Span is [ValueFormat.Kind, ..]
                && new EarlierForms(codec.Command, codec.System, command, first.Outline).Include(first.Command))
            {
                return first.Reply;
            }
        }
        catch (InvalidDataException)
        {
            // The first command could be read, so this is another one.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Told that its key was reused, a caller would take a new one and have the command applied twice.
            return ObjectCodec.EncodeRefusal(
                RefusalCode.VersionNotEffective,
                $"the idempotency key '{first.Key}' is in use, and this build of the application cannot compare the two commands. "
                + $"Do not take a new key for the same request. {e.Message}");
        }

        return ObjectCodec.EncodeRefusal(
            RefusalCode.IdempotencyKeyReused, $"the idempotency key '{first.Key}' was already used with another command");
    }
}
