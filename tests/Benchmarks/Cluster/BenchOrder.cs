using System.Buffers.Binary;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace RaftActors.Bench;

/// <summary>The command of <see cref="BenchPayload.Objects"/>.</summary>
internal sealed record BenchOrder(string Text)
{
    /// <summary>One that takes so many bytes, or as few as there can be.</summary>
    public static BenchOrder OfSize(ActorSystem system, int bytes)
    {
        int empty = OrderSerialization.Write(system, new BenchOrder("")).Length;
        return new BenchOrder(new string('x', Math.Max(0, bytes - empty)));
    }
}

/// <summary>What it answers.</summary>
internal sealed record BenchReceipt(long Number);

/// <summary>What an application writes that wants to save the time which Akka's JSON takes.</summary>
internal sealed class OrderSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => 9000;

    public override string Manifest(object o) => o is BenchOrder ? "order" : "receipt";

    public override byte[] ToBinary(object obj)
    {
        if (obj is BenchOrder order)
        {
            return Encoding.UTF8.GetBytes(order.Text);
        }

        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, ((BenchReceipt)obj).Number);
        return bytes;
    }

    public override object FromBinary(byte[] bytes, string manifest) => manifest switch
    {
        "order" => new BenchOrder(Encoding.UTF8.GetString(bytes)),
        "receipt" => new BenchReceipt(BinaryPrimitives.ReadInt64LittleEndian(bytes)),
        _ => throw new SerializationException($"Unknown manifest '{manifest}'."),
    };
}
