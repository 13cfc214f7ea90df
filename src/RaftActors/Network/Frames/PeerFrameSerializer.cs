using System.Runtime.InteropServices;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;

namespace RaftActors.Remoting;

/// <summary>
/// The Akka serializer of <see cref="PeerFrame"/>, whose bytes are already encoded. It has one fixed manifest, so no type name from the
/// wire is resolved, and it avoids copies.
/// </summary>
internal sealed class PeerFrameSerializer : SerializerWithStringManifest
{
    /// <summary>The Akka serializer id of peer frames. It is part of the wire format, and must never change.</summary>
    internal const int Id = 4711;

    /// <summary>The manifest of every peer frame in Akka.Remote's envelope. It is part of the wire format.</summary>
    private const string FrameManifest = "F1";

    /// <summary>Created by the extension, or by Akka when bound in HOCON.</summary>
    /// <param name="system">The actor system.</param>
    public PeerFrameSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <inheritdoc/>
    public override int Identifier => Id;

    /// <summary>Returns the one manifest of peer frames, and throws for any other object.</summary>
    public override string Manifest(object o) =>
        o is PeerFrame ? FrameManifest : throw new ArgumentException($"Not a peer frame: {o?.GetType()}.", nameof(o));

    /// <summary>Returns a frame's bytes, which are already encoded, without a copy if they fill their array.</summary>
    public override byte[] ToBinary(object obj) =>
        obj is PeerFrame frame ? Bytes(frame.Bytes) : throw new ArgumentException($"Not a peer frame: {obj?.GetType()}.", nameof(obj));

    /// <summary>Wraps received bytes in a <see cref="PeerFrame"/>, without copying or verifying them. An unknown manifest throws.</summary>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (manifest != FrameManifest)
        {
            throw new SerializationException($"Unknown manifest '{manifest}' of a peer frame.");
        }

        return new PeerFrame(bytes);
    }

    /// <summary>Returns the memory as an array: its underlying array if it covers all of that, and otherwise a copy.</summary>
    internal static byte[] Bytes(ReadOnlyMemory<byte> memory) =>
        MemoryMarshal.TryGetArray(memory, out ArraySegment<byte> segment) && segment.Offset == 0 && segment.Count == segment.Array!.Length
            ? segment.Array
            : memory.ToArray();
}
