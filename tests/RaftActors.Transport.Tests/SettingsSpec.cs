using Akka.Actor;
using Akka.Configuration;
using RaftActors.Transport.Configuration;

namespace RaftActors.Transport.Tests;

/// <summary>What the settings mean and what is said of wrong ones.</summary>
[Trait("Tier", "Quick")]
public sealed class SettingsSpec
{
    [Fact]
    public void The_defaults_must_be_those_of_the_reference()
    {
        TransportSettings settings = TransportSettings.From(Section(""));

        Assert.Equal(
            new TransportSettings { Hostname = "0.0.0.0", PublicHostname = "0.0.0.0", Port = 2552, ReaderThreads = 32 },
            settings);
    }

    [Fact]
    public void The_settings_of_DotNetty_must_go_on_to_hold()
    {
        using ActorSystem system = ActorSystem.Create("settings", RaftTransport.Config.WithFallback("""
            akka { loggers = [], stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0, maximum-frame-size = 1 MiB }
            """));

        Config section = system.Settings.Config.GetConfig("akka.remote.dot-netty.tcp");
        TransportSettings settings = TransportSettings.From(new SettingsSection(section, "akka.remote.dot-netty.tcp"));

        Assert.Equal((1024 * 1024, 256_000, 32), (settings.MaximumFrameSize, settings.SendBufferSize, settings.ReaderThreads));
    }

    [Theory]
    [InlineData("port = 70000", "x.port is [70000]; allowed is a number from 0 to 65535.")]
    [InlineData("port = many", "x.port is [many]")]
    [InlineData("maximum-frame-size = 1000b", "x.maximum-frame-size is [1000b]; allowed is a size from 32000 to 1073741824 bytes")]
    [InlineData("maximum-frame-size = large", "x.maximum-frame-size is [large]")]
    [InlineData("connection-timeout = 0 s", "x.connection-timeout is [0 s]")]
    [InlineData("connection-timeout = soon", "x.connection-timeout is [soon]")]
    [InlineData("enable-ssl = maybe", "x.enable-ssl is [maybe]; allowed is on or off.")]
    [InlineData("byte-order = middle", "x.byte-order is [middle]; allowed is little-endian or big-endian.")]
    [InlineData("transport-protocol = udp", "x.transport-protocol is [udp]; allowed is tcp.")]
    [InlineData("enable-ssl = on, ssl.certificate.store-location = here", "allowed is current-user or local-machine.")]
    [InlineData("enable-ssl = on, ssl.certificate.use-thumbprint-over-file = on", "x.ssl.certificate.thumbprint is []")]
    public void A_wrong_value_must_be_named_with_its_key_and_what_is_allowed(string setting, string expected)
    {
        ConfigurationException wrong = Assert.Throws<ConfigurationException>(() => TransportSettings.From(Section(setting)));

        Assert.Contains(expected, wrong.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_actor_system_with_a_wrong_value_must_say_which()
    {
        Exception refused = Assert.ThrowsAny<Exception>(() => ActorSystem.Create("wrong", RaftTransport.Config.WithFallback("""
            akka { loggers = [], stdout-loglevel = OFF, actor.provider = remote, remote.dot-netty.tcp.port = 70000 }
            """)));

        Assert.Contains("akka.remote.dot-netty.tcp.port is [70000]", refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_section_of_its_own_must_do_as_well()
    {
        using ActorSystem system = ActorSystem.Create("own", ConfigurationFactory.ParseString("""
            akka { loggers = [], stdout-loglevel = OFF, actor.provider = remote, remote.enabled-transports = ["raft-actors.transport.tcp"] }
            raft-actors.transport.tcp { hostname = "127.0.0.1", port = 0 }
            """).WithFallback(RaftTransport.DefaultConfig));

        Address address = ((ExtendedActorSystem)system).Provider.DefaultAddress;

        Assert.Equal(("akka.tcp", "127.0.0.1"), (address.Protocol, address.Host));
    }

    private static SettingsSection Section(string settings) => new(ConfigurationFactory.ParseString(settings), "x");
}
