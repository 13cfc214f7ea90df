using RaftActors.Internal.Tables;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Typed;

/// <summary>Decides whether the command in a <see cref="CommandEnvelope"/> is applied. Never depends on local settings.</summary>
internal static class EnvelopeRules
{
    /// <summary>Null if the command is to be applied; otherwise the reply to give instead.</summary>
    /// <param name="tables">The stream's tables.</param>
    /// <param name="envelope">The entry.</param>
    /// <param name="codec">Null if nobody wants the reply. It never decides whether the command is applied.</param>
    public static byte[]? Admit(StreamTables tables, in CommandEnvelope envelope, MachineCodec? codec)
    {
        if (envelope.Time is { } stamp)
        {
            tables.Advance(stamp);
        }

        return envelope.Kind switch
        {
            EnvelopeKind.None => null,
            EnvelopeKind.Reader => MoveReader(tables, envelope.Key, envelope.Number),
            _ when envelope.Time is null => throw new InvalidDataException("A timer or idempotency key lacks the leader's time."),
            EnvelopeKind.Timer => tables.Timers.TryFire(envelope.Key, envelope.Number, tables.Time) ? null : [],
            _ => AdmitKey(tables, envelope, codec),
        };
    }

    /// <summary>Keeps the reply to an admitted command that has an idempotency key.</summary>
    public static void Remember(StreamTables tables, in CommandEnvelope envelope, byte[] reply)
    {
        if (envelope.Kind == EnvelopeKind.Idempotent)
        {
            ReadOnlySpan<byte> command = CommandVersion.Unwrap(envelope.Command).Span;
            string? outline = KeyedCommand.OutlineOf(command, tables.Keys);
            tables.Keys.Add(new(tables.Time, KeyedCommand.DigestOf(command), envelope.Key, reply, outline));
        }
    }

    private static byte[]? AdmitKey(StreamTables tables, in CommandEnvelope envelope, MachineCodec? codec)
    {
        tables.Keys.ExpireUpTo(tables.Time - envelope.Number);
        if (tables.Keys.Find(envelope.Key) is { } first)
        {
            // Neither a repetition nor another command is applied, so only the answer depends on the types of this build.
            return codec is null ? [] : KeyedCommand.Answer(first, CommandVersion.Unwrap(envelope.Command), tables.Keys, codec);
        }

        return (envelope.Flags & CommandEnvelope.KeysFull) == 0
            ? null
            : ObjectCodec.EncodeOverload(
                "the idempotency keys have reached max-idempotency-bytes. New keys are accepted as older ones expire "
                + "(idempotency-key-retention)");
    }

    private static byte[] MoveReader(StreamTables tables, string name, long position)
    {
        if (position >= 0 && tables.Readers.Count >= StreamTables.MaxReaders && !tables.Readers.ContainsKey(name))
        {
            return ObjectCodec.EncodeRefusal(
                RefusalCode.Invalid,
                $"the stream has {StreamTables.MaxReaders} named readers, which is the limit. Release one, such as "
                + $"'{tables.Readers.MinBy(r => r.Value).Key}', which is the furthest behind");
        }

        tables.Readers = position < 0 ? tables.Readers.Remove(name) : tables.Readers.SetItem(name, position);
        return ObjectCodec.EncodeNull();
    }
}
