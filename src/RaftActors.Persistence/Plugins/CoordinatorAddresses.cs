using Akka.Actor;
using Google.Protobuf;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>
/// Lets a shard coordinator recover after TLS was switched on or off. Its events and snapshots hold the paths of regions. Akka resolves all
/// paths with a protocol that it has no transport for to the same reference, so the recovery would fail with "already registered" forever.
/// With today's protocol they stay apart, and the coordinator finds that those regions have ended. Nothing stored is changed.
/// </summary>
internal static class CoordinatorAddresses
{
    private const int ShardingSerializer = 13;

    /// <summary>The serialized form, with the protocol of this node in all paths if it belongs to a coordinator.</summary>
    public static byte[] Update(ExtendedActorSystem system, Payload payload, byte[] bytes) =>
        payload.SerializerId == ShardingSerializer ? Update(system.Provider.DefaultAddress, payload.Manifest, bytes) : bytes;

    private static byte[] Update(Address own, string manifest, byte[] bytes)
    {
        // The manifests and field numbers are those of sharding's stored format, which has only strings and nested messages here.
        Func<int, ByteString, ByteString>? change = manifest switch
        {
            "AA" => State,
            "AB" or "AC" or "AD" or "AE" => Region,
            "AF" => Allocation,
            _ => null,
        };
        return change is null || !own.HasGlobalScope ? bytes : Map(ByteString.CopyFrom(bytes), change).ToByteArray();

        ByteString State(int field, ByteString value) => field == 1 ? Map(value, Allocation) : field is 2 or 3 ? Path(value) : value;

        ByteString Region(int field, ByteString value) => field == 1 ? Path(value) : value;

        ByteString Allocation(int field, ByteString value) => field == 2 ? Path(value) : value;

        ByteString Path(ByteString value) => value.ToStringUtf8().Split("://", 2) is [not "akka", var rest]
            ? ByteString.CopyFromUtf8($"{own.Protocol}://{rest}")
            : value;
    }

    /// <summary>A message with any other kind of field is left as it is.</summary>
    private static ByteString Map(ByteString message, Func<int, ByteString, ByteString> change)
    {
        using CodedInputStream input = message.CreateCodedInput();
        using MemoryStream changed = new();
        using CodedOutputStream output = new(changed);
        while (input.ReadTag() is not 0 and var tag)
        {
            if (WireFormat.GetTagWireType(tag) != WireFormat.WireType.LengthDelimited)
            {
                return message;
            }

            output.WriteTag(tag);
            output.WriteBytes(change(WireFormat.GetTagFieldNumber(tag), input.ReadBytes()));
        }

        output.Flush();
        return ByteString.CopyFrom(changed.ToArray());
    }
}
