using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Host;

/// <summary>Streams that HOCON starts, and configurations that must not start.</summary>
[Trait("Tier", "Quick")]
public sealed class ConfiguredStartSpec
{
    [Fact]
    public async Task Streams_of_the_configuration_must_be_started_with_the_extension()
    {
        uint id = TestConfig.NewStream().Value;
        uint second = TestConfig.NewStream().Value;
        ActorSystem system = ActorSystem.Create("configured", ConfigurationFactory.ParseString(
            $$"""
            akka.extensions = ["RaftActors.RaftStreamsExtension, RaftActors"]
            raft-actors {
              node-id = 1
              nodes { 1 = "localhost:1" }
              streams = [
                { id = {{id}}, name = first, state-machine = "{{typeof(CountingStateMachine).AssemblyQualifiedName}}", settings { max-entry-size = 100 } }
                { id = {{second}}, state-machine = "{{typeof(CountingFactory).AssemblyQualifiedName}}" }
              ]
            }
            """).WithFallback(TestConfig.Fast));
        try
        {
            RaftStreams streams = RaftStreams.Get(system);
            Assert.Equal(new NodeId(1), streams.NodeId);
            RaftStream first = await streams.GetStreamAsync("first");
            Assert.Equal("first", (await first.GetStatusAsync()).Name);
            Assert.Equal("1", Result(await first.ProposeAsync("x"u8.ToArray())));
            Assert.IsType<ProposalRefused>(await first.ProposeAsync(new byte[101]));
            Assert.Equal("1", Result(await (await streams.GetStreamAsync($"{second}")).ProposeAsync(new byte[101])));
            Assert.Equal(2, (await streams.GetStatusAsync()).Count);
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Fact]
    public async Task Waiting_for_a_stream_of_the_configuration_must_say_why_there_is_none()
    {
        StreamId stopped = TestConfig.NewStream();
        ActorSystem system = ActorSystem.Create("configured", ConfigurationFactory.ParseString(
            $$"""
            akka.loglevel = OFF
            raft-actors {
              node-id = 1
              nodes { 1 = "localhost:1" }
              streams = [
                { id = {{stopped}}, name = stopped, state-machine = "{{typeof(CountingStateMachine).AssemblyQualifiedName}}" }
                { id = {{TestConfig.NewStream()}}, name = broken, state-machine = "{{typeof(ThrowingFactory).AssemblyQualifiedName}}" }
              ]
            }
            """).WithFallback(TestConfig.Fast));
        try
        {
            RaftStreams streams = RaftStreams.Get(system);
            await streams.GetStreamAsync("stopped");
            await streams.StopStreamAsync(stopped);

            Exception misspelt = await Assert.ThrowsAsync<RaftConfigurationException>(() => streams.GetStreamAsync("stoped"));
            Exception broken = await Assert.ThrowsAsync<StreamStartException>(() => streams.GetStreamAsync("broken"));
            await Assert.ThrowsAsync<StreamNotFoundException>(() => streams.GetStreamAsync("stopped"));
            Assert.Equal("Setting 'raft-actors.streams': has no stream 'stoped'. It has stopped, broken.", misspelt.Message);
            Assert.Contains(ThrowingFactory.Reason, broken.Message, StringComparison.Ordinal);
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Fact]
    public async Task Quorums_and_groups_of_the_configuration_must_be_what_the_stream_begins_with()
    {
        uint id = TestConfig.NewStream().Value;
        StreamMembership membership = await MembershipOf(
            id,
            $$"""
            akka.extensions = ["RaftActors.RaftStreamsExtension, RaftActors"]
            raft-actors {
              node-id = 1
              nodes { 1 = "localhost:1" }
              streams = [ { id = {{id}}, state-machine = "{{typeof(CountingStateMachine).AssemblyQualifiedName}}", quorum { commit = 1, required-groups = [7], groups { 1 = 7 } } } ]
            }
            """);
        Assert.Equal((1, 7), (membership.Quorum.Commit, membership.Members[0].Group));
        Assert.Equal(7, Assert.Single(membership.Quorum.RequiredGroups));
    }

    [Fact]
    public async Task Kinds_priorities_and_groups_of_the_configuration_must_be_what_the_stream_begins_with()
    {
        uint id = TestConfig.NewStream().Value;
        StreamMembership membership = await MembershipOf(
            id,
            $$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.extensions = ["RaftActors.RaftStreamsExtension, RaftActors"]
            raft-actors {
              node-id = 1
              nodes { 1 = "localhost:1", 2 = "localhost:2", 3 = "localhost:3" }
              streams = [ {
                id = {{id}}, state-machine = "{{typeof(CountingStateMachine).AssemblyQualifiedName}}"
                members { 1 = { priority = 5 }, "2" = { kind = log-only, group = 4 }, 3 = { kind = learner } }
              } ]
            }
            """);
        Assert.Equal(
            [(MemberKind.Voter, 5, 0), (MemberKind.LogOnly, 0, 4), (MemberKind.Learner, 0, 0)],
            membership.Members.Select(m => (m.Kind, m.Priority, m.Group)));
    }

    [Theory]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", quorum { commit = 2 } } ] }", "raft-actors.streams[0].quorum")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", quorum { required-groups = [3] } } ] }", "raft-actors.streams[0].quorum")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", quorum { comit = 1 } } ] }", "raft-actors.streams[0].quorum.comit")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", quorum { groups { 2 = 1 } } } ] }", "raft-actors.streams[0].quorum.groups.2")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members = 3 } ] }", "raft-actors.streams[0].members")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 3 { kind = learner } } } ] }", "raft-actors.streams[0].members.3")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 2 = learner } } ] }", "raft-actors.streams[0].members.2")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 2 { kind = witness } } } ] }", "raft-actors.streams[0].members.2.kind")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 2 { priority = high } } } ] }", "raft-actors.streams[0].members.2.priority")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 2 { priority = -1 } } } ] }", "raft-actors.streams[0].members.2.priority")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 2 { group = x } } } ] }", "raft-actors.streams[0].members.2.group")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 2 { rank = 1 } } } ] }", "raft-actors.streams[0].members.2.rank")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members = { 2 { group = 1 } }, quorum { groups { 2 = 1 } } } ] }", "raft-actors.streams[0].members.2.group")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members { 1 = { kind = learner }, 2 { kind = log-only } } } ] }", "raft-actors.streams[0].members")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", members = { 2 { kind = learner } }, quorum { commit = 2 } } ] }", "raft-actors.streams[0].quorum")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\", member { 2 { kind = learner } } } ] }", "raft-actors.streams[0].member")]
    [InlineData("raft-actors.nonsense = 1", "raft-actors.nonsense")]
    [InlineData("raft-actors.remoting.transport = \"No.Such.Class, Nowhere\"", "raft-actors.remoting.transport")]
    [InlineData("raft-actors.remoting.transport = \"RaftActors.StreamDefinition, RaftActors\"", "raft-actors.remoting.transport")]
    [InlineData("raft-actors.remoting.max-frame-bytes = 10MiB", "raft-actors.remoting.max-frame-bytes")]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-size = 3000", "akka.remote.dot-netty.tcp.maximum-frame-size")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\" }, streams = [ { id = 1, state-machine = \"No.Such, Nowhere\" } ] }", "raft-actors.streams[0].state-machine")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\" }, streams = [ { id = 1, state-machine = \"RaftActors.StreamDefinition, RaftActors\" } ] }", "raft-actors.streams[0].state-machine")]
    [InlineData("raft-actors { node-id = 1, nodes = { 1 = \"a:1\", 2 = \"a:2\" }, streams = [ { id = 1, state-machine = \"RaftActors.Tests.Host.CountingStateMachine, RaftActors.Tests\" } ] }", "stream 1.members")]
    public async Task Impossible_configuration_must_fail_the_extension(string hocon, string key)
    {
        ActorSystem system = ActorSystem.Create("impossible", ConfigurationFactory.ParseString(hocon).WithFallback("akka.loglevel = OFF").WithFallback(TestConfig.Fast));
        try
        {
            RaftConfigurationException e = Assert.Throws<RaftConfigurationException>(() => RaftStreams.Get(system));
            Assert.Equal(key, e.Key);
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Theory]
    [InlineData("members without this one", 3u, "stream 7.members")]
    [InlineData("unknown setting", 1u, "stream 7.settings.heartbeat-interva")]
    public async Task Impossible_definition_must_be_refused(string why, uint self, string key)
    {
        ActorSystem system = ActorSystem.Create("impossible", TestConfig.Fast);
        try
        {
            RaftConfigurationException e = await Assert.ThrowsAsync<RaftConfigurationException>(() => RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
            {
                Id = new StreamId(7),
                NodeId = new NodeId(self),
                Members = [new Member(new NodeId(1), MemberKind.Voter, "a:1")],
                StateMachine = () => new CountingStateMachine(),
                Settings = why.StartsWith("unknown", StringComparison.Ordinal) ? ConfigurationFactory.ParseString("heartbeat-interva = 1s") : null,
            }));
            Assert.Equal(key, e.Key);
        }
        finally
        {
            await system.Terminate();
        }
    }

    /// <summary>What the stream has when the configuration has started it.</summary>
    private static async Task<StreamMembership> MembershipOf(uint id, string hocon)
    {
        ActorSystem system = ActorSystem.Create("members", ConfigurationFactory.ParseString(hocon).WithFallback(TestConfig.Fast));
        try
        {
            return (await (await RaftStreams.Get(system).GetStreamAsync($"{id}")).GetStatusAsync()).Membership;
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static string Result(ProposalAnswer answer) => Encoding.UTF8.GetString(Assert.IsType<ProposalCommitted>(answer).Result.Span);
}

/// <summary>The smallest state machine that HOCON can name.</summary>
public sealed class CountingStateMachine : IStateMachine
{
    private int _count;

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            entry.Reply(Encoding.UTF8.GetBytes($"{++_count}"));
        }
    }
}

/// <summary>The smallest factory that HOCON can name.</summary>
public sealed class CountingFactory : IStateMachineFactory
{
    public IStateMachine Create(StreamId stream, ExtendedActorSystem system) => new CountingStateMachine();
}

/// <summary>A factory whose stream cannot start.</summary>
public sealed class ThrowingFactory : IStateMachineFactory
{
    public const string Reason = "the price list is missing";

    public IStateMachine Create(StreamId stream, ExtendedActorSystem system) => throw new InvalidOperationException(Reason);
}
