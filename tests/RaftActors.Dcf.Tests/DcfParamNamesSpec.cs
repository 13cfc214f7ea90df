using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>Every name that <c>dcf_set_param</c> knows: it works, or says why it has no meaning here.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfParamNamesSpec : IAsyncLifetime
{
    private const string Stream = "raft-actors.stream-defaults.";
    private const string Tcp = "akka.remote.dot-netty.tcp.";

    private readonly DcfCluster _cluster = new();

    /// <summary>Name, a value that DCF's users give it, and what is read then.</summary>
    public static TheoryData<string, string, string> Working => new()
    {
        { "ELECTION_TIMEOUT", "3", "3000" },
        { "ELECTION_TIMEOUT", "3000", "3000" },
        { "AUTO_ELC_PRIORITY_EN", "0", "0" },
        { "HEARTBEAT_INTERVAL", "200", "200" },
        { "ELECTION_SWITCH_THRESHOLD", "7", "7" },
        { "RUN_MODE", "2", "2" },
        { "INSTANCE_NAME", "node one", "node one" },
        { "DATA_PATH", "/srv/dcf", Path.GetFullPath("/srv/dcf") },
        { "LOG_PATH", "logs", "logs" },
        { "LOG_LEVEL", "RUN_ERR|RUN_WAR|DEBUG_ERR|OPER", "RUN_ERR|RUN_WAR|DEBUG_ERR|OPER" },
        { "LOG_FILENAME_FORMAT", "1", "1" },
        { "LOG_BACKUP_FILE_COUNT", "20", "20" },
        { "MAX_LOG_FILE_SIZE", "100", "100" },
        { "LOG_FILE_PERMISSION", "640", "640" },
        { "LOG_PATH_PERMISSION", "750", "750" },
        { "COMPRESS_ALGORITHM", "2", "2" },
        { "COMPRESS_LEVEL", "3", "3" },
        { "SOCKET_TIMEOUT", "5000", "5000" },
        { "CONNECT_TIMEOUT", "60000", "60000" },
        { "MEC_FRAGMENT_SIZE", "64", "64" },
        { "MEC_BATCH_SIZE", "64", "64" },
        { "STG_POOL_MAX_SIZE", "100", "100" },
        { "FLOW_CONTROL_CPU_THRESHOLD", "80", "80" },
        { "FLOW_CONTROL_NET_QUEUE_MESSAGE_NUM_THRESHOLD", "1024", "1024" },
        { "FLOW_CONTROL_DISK_RAWAIT_THRESHOLD", "100000", "100000" },
        { "SSL_CA", "ca.pem", "ca.pem" },
        { "SSL_KEY", "node.key", "node.key" },
        { "SSL_CRL", "revoked.pem", "revoked.pem" },
        { "SSL_CERT", "node.pem", "node.pem" },
        { "SSL_PWD_PLAINTEXT", "secret", "******" },
        { "SSL_PWD_CIPHERTEXT", "c2VjcmV0", "******" },
        { "SSL_CERT_NOTIFY_TIME", "60", "60" },
        { "DATA_FILE_SIZE", "64", "64" },
        { "DN_FLOW_CONTROL_RTO", "12", "12" },
        { "DN_FLOW_CONTROL_RPO", "5", "5" },
        { "MAJORITY_GROUPS", "1,2", "1,2" },
    };

    /// <summary>Name, and what the refusal points to.</summary>
    public static TheoryData<string, string> WithoutMeaning => new()
    {
        { "LOG_SUPPRESS_ENABLE", "log-interval" },
        { "MEC_AGENT_THREAD_NUM", "raft-actors.dispatchers" },
        { "MEC_REACTOR_THREAD_NUM", "raft-actors.dispatchers" },
        { "MEC_CHANNEL_NUM", "one connection" },
        { "MEM_POOL_INIT_SIZE", "max-in-flight-bytes" },
        { "MEM_POOL_MAX_SIZE", "max-in-flight-bytes" },
        { "REP_APPEND_THREAD_NUM", "raft-actors.dispatchers" },
        { "STG_POOL_INIT_SIZE", "in-memory-tail-bytes" },
        { "MEC_POOL_MAX_SIZE", "max-in-flight-bytes" },
        { "SSL_CIPHER", "openssl.cnf" },
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [MemberData(nameof(Working))]
    public async Task What_is_set_is_what_is_read(string name, string value, string read)
    {
        await using Dcf node = new();
        Assert.NotNull(await node.GetParamAsync(name));
        await node.SetParamAsync(name, value);
        Assert.Equal(read, await node.GetParamAsync(name));
    }

    [Theory]
    [MemberData(nameof(WithoutMeaning))]
    public async Task A_name_without_a_meaning_here_says_why_and_what_to_do(string name, string hint)
    {
        await using Dcf node = new();
        DcfConfigurationException set = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.SetParamAsync(name, "1"));
        Assert.Contains($"{name} has no meaning here", set.Message, StringComparison.Ordinal);
        Assert.Contains(hint, set.Message, StringComparison.Ordinal);
        Assert.Equal(set.Message, (await Assert.ThrowsAsync<DcfConfigurationException>(() => node.GetParamAsync(name))).Message);
    }

    [Fact]
    public async Task An_unknown_name_is_refused_with_the_names_there_are()
    {
        // DCF's header names it, and DCF does not know it.
        const string Name = "MES_CHANNEL_NUM";
        await using Dcf node = new();
        DcfConfigurationException unknown = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.SetParamAsync(Name, "1"));
        string names = string.Join(", ", Working.Select(row => (string)row[0]).Distinct().Order(StringComparer.Ordinal));
        Assert.Equal($"There is no parameter \"{Name}\". Allowed: {names}.", unknown.Message);
        Assert.Equal(unknown.Message, (await Assert.ThrowsAsync<DcfConfigurationException>(() => node.GetParamAsync(Name))).Message);
    }

    [Fact]
    public async Task A_node_runs_with_them()
    {
        Dictionary<string, (string Setting, string Value)> settings = new()
        {
            ["ELECTION_TIMEOUT"] = (Stream + "election-timeout-min", "3000ms"),
            ["HEARTBEAT_INTERVAL"] = (Stream + "heartbeat-interval", "200ms"),
            ["ELECTION_SWITCH_THRESHOLD"] = (Stream + "priority-switch-after", "7s"),
            ["LOG_LEVEL"] = ("akka.loglevel", "INFO"),
            ["SOCKET_TIMEOUT"] = ("akka.remote.transport-failure-detector.acceptable-heartbeat-pause", "5000ms"),
            ["CONNECT_TIMEOUT"] = (Tcp + "connection-timeout", "60000ms"),
            ["MEC_FRAGMENT_SIZE"] = (Tcp + "maximum-frame-size", "65536b"),
            ["MEC_BATCH_SIZE"] = (Stream + "max-batch-entries", "64"),
            ["STG_POOL_MAX_SIZE"] = (Stream + "in-memory-tail-bytes", "100MiB"),
            ["DATA_FILE_SIZE"] = ("raft-actors.journal.wal.segment-size", "64MiB"),
            ["DN_FLOW_CONTROL_RTO"] = (Stream + "pace-apply-time", "12s"),
            ["DN_FLOW_CONTROL_RPO"] = (Stream + "pace-lag-time", "5s"),
        };
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.Path });
        foreach (object[] row in Working.Where(row => settings.ContainsKey((string)row[0])))
        {
            await node.SetParamAsync((string)row[0], (string)row[1]);
        }

        await node.StartAsync(1, _cluster.OneNode);
        Config inForce = node.System.Settings.Config;
        Assert.All(settings.Values, s => Assert.Equal(s.Value, inForce.GetString(s.Setting)));
        Assert.True((await node.UniversalWriteAsync(new StreamId(1), "x"u8.ToArray())).IsCommitted);
    }
}
