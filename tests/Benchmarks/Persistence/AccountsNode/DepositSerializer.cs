using System.Text.Json;
using Akka.Actor;
using Akka.Serialization;

namespace Accounts;

/// <summary>An application's own serializer. Akka's default takes longer for an event than either plugin needs to read it.</summary>
internal sealed class DepositSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => 7301;

    public override string Manifest(object o) => "deposited";

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes((Deposited)obj);

    public override object FromBinary(byte[] bytes, string manifest) => JsonSerializer.Deserialize<Deposited>(bytes)!;
}
