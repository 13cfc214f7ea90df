using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Tables;
using RaftActors.Internal.Codecs;

namespace RaftActors.Internal.TypedMachines;

/// <summary>Turns the decision of the <see cref="StreamTables"/> about an envelope into a reply in the typed format.</summary>
internal static class EnvelopeRules
{
    /// <summary>Null if the command is to be applied; otherwise the reply that replaces its result.</summary>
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
            KeyedCommand.Answer(used.First, CommandVersion.Unwrap(envelope.Command), tables.Get<IdempotencyTable>(), codec),
        _ => [],
    };

    /// <summary>Keeps the reply to an admitted command that has an idempotency key.</summary>
    public static void Remember(StreamTables tables, in CommandEnvelope envelope, byte[] reply)
    {
        if (envelope.Kind == EnvelopeKind.Idempotent)
        {
            IdempotencyTable keys = tables.Get<IdempotencyTable>();
            ReadOnlySpan<byte> command = CommandVersion.Unwrap(envelope.Command).Span;
            keys.Add(new(tables.Time, KeyedCommand.DigestOf(command), envelope.Key, reply, KeyedCommand.OutlineOf(command, keys)));
        }
    }
}
