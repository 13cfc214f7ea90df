using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Journal.Tests;

/// <summary>Where the bytes of an event come from: from the serializer's array, or from a part of one when it offers that.</summary>
[Trait("Tier", "Quick")]
public sealed class PayloadSpec
{
    [Fact]
    public async Task Bytes_must_come_from_ToMemory_where_a_serializer_has_it_and_from_ToBinary_otherwise()
    {
        ActorSystem system = ActorSystem.Create("payloads", ConfigurationFactory.ParseString("akka.loglevel = OFF"));
        try
        {
            ExtendedActorSystem extended = (ExtendedActorSystem)system;
            WithMemory with = new(extended);
            Assert.Equal("emor"u8.ToArray(), PayloadBytes.Of(extended, with, "x").ToArray());
            Assert.True(PayloadBytes.Of(extended, with, "x").Span.Overlaps(with.Memory));
            Assert.Equal("binary"u8.ToArray(), PayloadBytes.Of(extended, new Plain(extended), "x").ToArray());
        }
        finally
        {
            await system.Terminate();
        }
    }

    private class Plain(ExtendedActorSystem system) : Serializer(system)
    {
        public override int Identifier => 77;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => "binary"u8.ToArray();

        public override object FromBinary(byte[] bytes, Type type) => throw new NotSupportedException();
    }

    private sealed class WithMemory(ExtendedActorSystem system) : Plain(system), IMemorySerializer
    {
        public byte[] Memory { get; } = "memory"u8.ToArray();

        public ReadOnlyMemory<byte> ToMemory(object obj) => Memory.AsMemory(1, 4);
    }
}
