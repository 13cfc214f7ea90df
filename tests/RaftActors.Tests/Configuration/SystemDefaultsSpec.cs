using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Serialization;
using RaftActors.Persistence;
using RaftActors.Remoting;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Configuration;

/// <summary>
/// An application that adds nothing but the extension: its messages have their own serializers, anyone who else is loaded, and when.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class SystemDefaultsSpec
{
    public static TheoryData<string> Orders => new() { "persistence first", "extension first", "administrator first" };

    [Theory]
    [MemberData(nameof(Orders))]
    public async Task Messages_must_keep_their_serializers_whatever_is_loaded_before_or_after(string order)
    {
        List<string> warnings = [];
        using ActorSystem system = ActorSystem.Create("plain", ConfigurationFactory.ParseString("akka.log-serializer-override-on-start = on").WithFallback(TestConfig.Fast));
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Warnings(warnings))), typeof(Warning));
        switch (order)
        {
            case "persistence first":
                Akka.Persistence.Persistence.Instance.Apply(system);
                _ = RaftStreams.Get(system);
                break;
            case "extension first":
                _ = RaftStreams.Get(system);
                Akka.Persistence.Persistence.Instance.Apply(system);
                break;
            default:
                _ = new RaftAdmin(system);
                Akka.Persistence.Persistence.Instance.Apply(system);
                _ = RaftStreams.Get(system);
                _ = new RaftAdmin(system);
                break;
        }

        // Any other library that brings defaults makes Akka read the serializers again.
        system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString("another-library.setting = 1"));

        Assert.IsType<PeerFrameSerializer>(SerializerOf<PeerFrame>(system));
        Assert.Equal(typeof(RaftStreams).Assembly, SerializerOf<JournaledEntries>(system).GetType().Assembly);
        Assert.Equal(typeof(RaftStreams).Assembly, SerializerOf<Propose>(system).GetType().Assembly);
        Assert.Equal(typeof(RaftStreams).Assembly, SerializerOf<ProposalCommitted>(system).GetType().Assembly);
        await system.Terminate();
        Assert.DoesNotContain(warnings, w => w.Contains("overriden", StringComparison.Ordinal));
    }

    private static Serializer SerializerOf<T>(ActorSystem system) => system.Serialization.FindSerializerForType(typeof(T));

    private sealed class Warnings(List<string> seen) : UntypedActor
    {
        protected override void OnReceive(object message) => seen.Add(((Warning)message).Message.ToString()!);
    }
}
