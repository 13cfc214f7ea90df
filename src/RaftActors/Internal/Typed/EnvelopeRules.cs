using RaftActors.Internal.Tables;
using RaftActors.Internal.Values;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Typed;

/// <summary>Decides whether the command in a <see cref="CommandEnvelope"/> is applied. Never depends on local settings.</summary>
internal static class EnvelopeRules
{
    /// <summary>Null if the command is to be applied; otherwise the reply that takes its place.</summary>
    public static byte[]? Admit(StreamTables tables, in CommandEnvelope envelope)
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
            _ => AdmitKey(tables, envelope),
        };
    }

    /// <summary>Keeps the reply to an admitted command that has an idempotency key.</summary>
    public static void Remember(StreamTables tables, in CommandEnvelope envelope, byte[] reply)
    {
        if (envelope.Kind == EnvelopeKind.Idempotent)
        {
            tables.Keys.Add(new(tables.Time, DigestOf(envelope.Command), envelope.Key, reply));
        }
    }

    private static byte[]? AdmitKey(StreamTables tables, in CommandEnvelope envelope)
    {
        tables.Keys.ExpireUpTo(tables.Time - envelope.Number);
        if (tables.Keys.Find(envelope.Key) is { } first)
        {
            return first.Command == DigestOf(envelope.Command)
                ? first.Reply
                : ObjectCodec.EncodeRefusal(
                    RefusalCode.IdempotencyKeyReused, $"the idempotency key '{envelope.Key}' was already used with another command");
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

    // Two nodes may encode equal commands differently, for example the items of a dictionary in another order.
    private static ulong DigestOf(ReadOnlyMemory<byte> command)
    {
        ReadOnlySpan<byte> bytes = CommandVersion.Unwrap(command).Span;
        try
        {
            return bytes is [ValueFormat.Kind, ..] ? ValueDigest.Of(bytes, Likeness.Content) : ValueDigest.OfBytes(bytes);
        }
        catch (Exception e) when (e is System.Text.Json.JsonException or ArgumentException or InvalidOperationException or FormatException)
        {
            // An operator must be able to skip an entry that nobody can decode.
            return ValueDigest.OfBytes(bytes);
        }
    }
}
