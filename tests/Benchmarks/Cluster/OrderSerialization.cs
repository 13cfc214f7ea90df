using Akka.Actor;
using Akka.Serialization;

namespace RaftActors.Bench;

/// <summary>Orders and receipts as bytes, without a typed stream.</summary>
internal static class OrderSerialization
{
    public static byte[] Write(ActorSystem system, object value) => system.Serialization.FindSerializerFor(value).ToBinary(value);

    public static T Read<T>(ActorSystem system, ReadOnlyMemory<byte> bytes)
    {
        Serializer serializer = system.Serialization.FindSerializerForType(typeof(T));
        string manifest = typeof(T) == typeof(BenchOrder) ? "order" : "receipt";
        return (T)system.Serialization.Deserialize(bytes.ToArray(), serializer.Identifier, serializer is OrderSerializer ? manifest : "");
    }

    /// <summary>
    /// What objects cost without a stream: each is written once, a command is read on every member, a result where its client is.
    /// </summary>
    public static void Run(ActorSystem system, BenchOrder order, long times)
    {
        for (long i = 0; i < times; i++)
        {
            byte[] command = Write(system, order);
            for (int member = 0; member < BenchCluster.Nodes; member++)
            {
                Read<BenchOrder>(system, command);
            }

            Read<BenchReceipt>(system, Write(system, new BenchReceipt(i)));
        }
    }
}
