using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace RaftActors.Internal.Values;

/// <summary>
/// A value written by one of Akka's serializers: kind 1 byte, serializer id 4, manifest length 2, manifest, payload; little-endian.
/// In snapshots and replies that releases 0.3.0 to 0.7.0 have stored, a JSON payload may end with a comment that holds the same value in
/// <see cref="ValueFormat"/>, as Base64.
/// </summary>
internal sealed class AkkaFormat(ExtendedActorSystem system)
{
    /// <summary>The format of release 0.2.0, for any serializer.</summary>
    public const byte LegacyKind = 1;

    /// <summary>For a serializer that the application has bound.</summary>
    public const byte BoundKind = 4;

    private const int HeaderBytes = 7;

    private readonly ConcurrentDictionary<Type, bool> _isBound = new();
    private readonly Lazy<NewtonSoftJsonSerializer?> _json = new(
        () => FindSerializer(system, typeof(object)) as NewtonSoftJsonSerializer, LazyThreadSafetyMode.PublicationOnly);

    private NewtonSoftJsonSerializer? Json => _json.Value;

    public static bool TrySplit(ReadOnlySpan<byte> bytes, out int serializer, out string manifest, out ReadOnlySpan<byte> payload)
    {
        int start = bytes.Length < HeaderBytes ? int.MaxValue : HeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(bytes[5..]);
        bool isValid = start <= bytes.Length;
        serializer = isValid ? BinaryPrimitives.ReadInt32LittleEndian(bytes[1..]) : 0;
        manifest = isValid ? Encoding.UTF8.GetString(bytes[HeaderBytes..start]) : string.Empty;
        payload = isValid ? bytes[start..] : default;
        return isValid;
    }

    /// <summary>True if Akka has a serializer for this type other than its defaults for objects and primitives.</summary>
    public bool IsBound(Type type) => _isBound.GetOrAdd(type, static (type, self) => self.FindBinding(type), this);

    public byte[] Encode(object value, byte kind)
    {
        Serializer serializer = system.Serialization.FindSerializerFor(value);
        byte[] payload = Serialization.WithTransport(system, (serializer, value), static s =>
            s.serializer.GetType() == typeof(NewtonSoftJsonSerializer)
                ? LegacyWriter.Serialize((NewtonSoftJsonSerializer)s.serializer, s.value)
                : s.serializer.ToBinary(s.value));
        string manifest = Serialization.ManifestFor(serializer, value) ?? string.Empty;
        int manifestBytes = Encoding.UTF8.GetByteCount(manifest);
        byte[] bytes = new byte[HeaderBytes + manifestBytes + payload.Length];
        bytes[0] = serializer is NewtonSoftJsonSerializer ? LegacyKind : kind;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1), serializer.Identifier);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(5), checked((ushort)manifestBytes));
        Encoding.UTF8.GetBytes(manifest, bytes.AsSpan(HeaderBytes));
        payload.CopyTo(bytes, HeaderBytes + manifestBytes);
        return bytes;
    }

    /// <summary>Reads a value exactly as release 0.2.0 does.</summary>
    public object? DecodeAsReleased(ReadOnlySpan<byte> bytes) =>
        TrySplit(bytes, out int serializer, out string manifest, out ReadOnlySpan<byte> payload)
            ? system.Serialization.Deserialize(payload.ToArray(), serializer, manifest)
            : throw new InvalidDataException(ValueCodec.NotTyped);

    public object? Decode(ReadOnlySpan<byte> bytes, Shape declared, ValueUse use)
    {
        if (!TrySplit(bytes, out int serializer, out _, out ReadOnlySpan<byte> payload) || Json is not { } json
            || serializer != json.Identifier)
        {
            return DecodeAsReleased(bytes);
        }

        if (bytes[0] != LegacyKind)
        {
            throw new InvalidDataException(ValueCodec.NotTyped);
        }

        if (use != ValueUse.Request && payload.EndsWith("*/"u8))
        {
            string attached = Encoding.ASCII.GetString(payload[(payload.LastIndexOf(" /*"u8) + 3)..^2]);
            return ValueFormat.Decode(Convert.FromBase64String(attached), declared, use, system);
        }

        // A command that could be read has been applied that way, and replay must repeat it. From anything else, recover all we can.
        string text = Encoding.UTF8.GetString(payload);
        bool recovers = use != ValueUse.Request;
        try
        {
            using LegacyReader reader = new(text, declared, recovers);
            return reader.Deserialize(json);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            using LegacyReader reader = new(text, declared, !recovers);
            return reader.Deserialize(json);
        }
    }

    private static Serializer? FindSerializer(ExtendedActorSystem system, Type type)
    {
        try
        {
            return system.Serialization.FindSerializerForType(type);
        }
        catch (System.Runtime.Serialization.SerializationException)
        {
            // The application has turned Akka's fallback serializer off.
            return null;
        }
    }

    private bool FindBinding(Type type)
    {
        if (FindSerializer(system, type) is not { } serializer)
        {
            return false;
        }

        if (serializer.GetType() != typeof(NewtonSoftJsonSerializer))
        {
            // Akka's binding for byte[] also matches sbyte[] and arrays of small enums, and would turn them into byte[].
            bool isPrimitive = type.IsPrimitive || type == typeof(string) || (type.IsArray && type != typeof(byte[]));
            return !isPrimitive || !ApplicationTypes.IsFramework(serializer.GetType().Assembly);
        }

        return system.Settings.Config.GetConfig("akka.actor.serialization-bindings").AsEnumerable()
            .Any(binding => Type.GetType(binding.Key) is { } bound && bound != typeof(object) && type.IsAssignableTo(bound));
    }
}
