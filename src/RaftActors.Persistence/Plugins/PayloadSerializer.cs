using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using RaftActors.Persistence.Format;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace RaftActors.Persistence.Plugins;

/// <summary>Serializes events and snapshots with the application's own serializers.</summary>
/// <param name="system">The actor system.</param>
/// <param name="plugin">The plugin's section, which may name a serializer for types without a binding.</param>
internal sealed class PayloadSerializer(ExtendedActorSystem system, Config? plugin)
{
    private readonly string? _default = plugin?.GetString("serializer", null) is { Length: > 0 } name ? name : null;

    /// <summary>Akka would silently use its default in place of a serializer that it does not know.</summary>
    /// <param name="path">The plugin's path.</param>
    /// <exception cref="RaftConfigurationException">The plugin names such a serializer.</exception>
    public void CheckDefault(string path)
    {
        const string Section = "akka.actor.serializers";
        if (_default is not null
            && !system.Settings.Config.HasPath($"{Section}.\"{_default}\"")
            && !(system.Settings.Setup.Get<SerializationSetup>() is { HasValue: true } setup
                && setup.Value.CreateSerializers(system).Any(details => details.Alias == _default)))
        {
            throw new RaftConfigurationException($"{path}.serializer", _default, $"must be empty, or one of the names in {Section}");
        }
    }

    // Without the transport, actor references would lose their addresses.
    public Payload Serialize(object value) => AkkaSerialization.WithTransport(system, (this, value), static state =>
    {
        Serializer serializer = state.Item1.Find(state.value.GetType());
        return new Payload(
            serializer.Identifier,
            AkkaSerialization.ManifestFor(serializer, state.value) ?? "",
            Content.Of(serializer.ToBinary(state.value)));
    });

    public object Deserialize(Payload payload, byte[] bytes)
    {
        if (payload.SerializerId != Payload.ByType)
        {
            byte[] current = CoordinatorAddresses.Update(system, payload, bytes);
            return system.Serialization.Deserialize(current, payload.SerializerId, payload.Manifest);
        }

        Type type = Type.GetType(payload.Manifest, throwOnError: true)!;
        return AkkaSerialization.WithTransport(
            system, (Serializer: Find(type), bytes, type), static state => state.Serializer.FromBinary(state.bytes, state.type));
    }

    private Serializer Find(Type type) => system.Serialization.FindSerializerForType(type, _default);
}
