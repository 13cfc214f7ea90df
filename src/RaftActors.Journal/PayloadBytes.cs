using Akka.Actor;
using Akka.Serialization;
using RaftActors.Protocol;

namespace RaftActors.Journal;

/// <summary>Serializes events, without a copy if their serializer is an <see cref="IMemorySerializer"/>.</summary>
internal static class PayloadBytes
{
    /// <summary>
    /// Serializes a payload with Akka's transport information set, which actor references in it need. An <see cref="IMemorySerializer"/>
    /// may return memory that the payload already has, instead of a copy.
    /// </summary>
    public static ReadOnlyMemory<byte> Of(ExtendedActorSystem system, Serializer serializer, object payload) =>
        Akka.Serialization.Serialization.WithTransport(
            system,
            (Serializer: serializer, Payload: payload),
            static s => s.Serializer is IMemorySerializer memory ? memory.ToMemory(s.Payload) : s.Serializer.ToBinary(s.Payload));
}
