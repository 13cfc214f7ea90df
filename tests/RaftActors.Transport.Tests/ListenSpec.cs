using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote;
using Akka.Remote.Transport;
using RaftActors.Tests.Shared;
using RaftActors.Transport.Connections;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Transport.Tests;

/// <summary>Which addresses a node listens on, and who may share them: nobody.</summary>
[Trait("Tier", "Quick")]
public sealed class ListenSpec
{
    [Fact]
    public async Task A_port_in_use_must_be_refused_with_its_name_and_be_free_right_after_the_end()
    {
        await using InProcessCluster site = new(1);
        int port = site.Port(1);
        await using (LoneTransport first = await LoneTransport.StartAsync($"port = {port}"))
        {
            RemoteTransportException refused =
                await Assert.ThrowsAsync<RemoteTransportException>(() => LoneTransport.StartAsync($"port = {port}"));
            Assert.Contains($"Cannot listen on 127.0.0.1:{port}: another process listens there", refused.Message, StringComparison.Ordinal);

            // The side that closes first keeps the port busy for a minute, as far as the system is concerned.
            using Socket peer = await first.ConnectSocketAsync();
            Connection connection = await first.AcceptedAsync();
            Received received = new(connection);
            Task left = connection.LeaveAsync();
            Assert.Equal(0, await peer.ReceiveAsync(new byte[1]).WaitAsync(TestNode.Long));
            peer.Dispose();
            await left.WaitAsync(TestNode.Long);
            await received.EndAsync();
        }

        await using LoneTransport second = await LoneTransport.StartAsync($"port = {port}");
        Assert.Equal(port, second.Address.Port);
    }

    [Fact]
    public async Task An_actor_system_must_say_why_it_cannot_start()
    {
        await using TestNode first = TestNode.Start();

        Exception refused = Assert.ThrowsAny<Exception>(() => TestNode.Start(at: first));

        Assert.Contains($"Cannot listen on 127.0.0.1:{first.Address.Port}", refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_public_address_must_be_the_one_that_others_are_told()
    {
        await using LoneTransport transport = await LoneTransport.StartAsync("public-hostname = node-1.example, public-port = 4711");

        Assert.Equal("tcp://alone@node-1.example:4711", transport.Address.ToString());
    }

    [Theory]
    [InlineData("hostname = \"::1\"", "[::1]")]
    [InlineData("hostname = localhost", "localhost")]
    [InlineData("hostname = \"\"", "0.0.0.0")]
    public async Task Names_and_addresses_of_both_families_must_do(string hostname, string expected)
    {
        if (expected == "[::1]" && !Socket.OSSupportsIPv6)
        {
            return;
        }

        await using LoneTransport server = await LoneTransport.StartAsync(hostname);
        Assert.Equal(expected, server.Address.Host);
        await using LoneTransport client = await LoneTransport.StartAsync();

        Connection connection = await client.ConnectAsync(server.Address);

        await server.AcceptedAsync();
        Assert.Equal(server.Address, connection.RemoteAddress);
    }

    [Fact]
    public async Task An_address_of_another_host_must_be_refused_with_the_way_out()
    {
        // Reserved for documentation.
        RemoteTransportException refused = await Assert.ThrowsAsync<RemoteTransportException>(
            () => LoneTransport.StartAsync($"hostname = \"{IPAddress.Parse("192.0.2.1")}\""));

        Assert.Contains("public-hostname", refused.Message, StringComparison.Ordinal);
    }
}
