using System.Collections.Frozen;
using System.Globalization;
using Akka.Configuration;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>Every parameter that DCF knows (<c>dcf_set_param</c>), in its words.</summary>
internal static class DcfParams
{
    public const string DataPath = "DATA_PATH";
    public const string LogLevel = "LOG_LEVEL";
    public const string MajorityGroups = "MAJORITY_GROUPS";
    public const string DataFileSize = "DATA_FILE_SIZE";
    public const string HeartbeatInterval = "HEARTBEAT_INTERVAL";
    public const string RunMode = "RUN_MODE";
    public const string AutoPriority = "AUTO_ELC_PRIORITY_EN";
    public const string CpuThreshold = "FLOW_CONTROL_CPU_THRESHOLD";
    public const string QueueThreshold = "FLOW_CONTROL_NET_QUEUE_MESSAGE_NUM_THRESHOLD";
    public const string DiskThreshold = "FLOW_CONTROL_DISK_RAWAIT_THRESHOLD";

    private const string Silence = "akka.remote.transport-failure-detector.";
    private const string Stream = "raft-actors.stream-defaults.";
    private const string Tcp = "akka.remote.dot-netty.tcp.";
    private const string Mega = "M bytes";
    private const string Threads = "actors share the threads of their dispatchers; see raft-actors.dispatchers and akka.remote";
    private const string Memory = "memory comes from the runtime and not from pools; buffers are bounded by max-in-flight-bytes, "
        + "max-uncommitted-bytes, max-unapplied-bytes and in-memory-tail-bytes of raft-actors.stream-defaults";

    // By DCF's numbers.
    private static readonly string[] Algorithms = ["off", "zstd", "lz4"];

    private static readonly DcfParam[] All =
    [
        ElectionTimeout(),
        DcfParam.Number(
            HeartbeatInterval, 1, 200_000, "ms, at most a third of ELECTION_TIMEOUT",
            (ms, _) => $"{Stream}heartbeat-interval = {ms}ms",
            c => Ms(c, Stream + "heartbeat-interval")),
        DcfParam.Number(
            RunMode, 0, 2, "(0: automatic elections, 1: only at a start and on request, 2: only on request)",
            (mode, _) => $"{Stream}manual-election = {(mode > 0 ? "on" : "off")}",
            c => c.GetBoolean(Stream + "manual-election") ? 1 : 0,
            mode => new RaftTuning { ManualElection = mode > 0 },
            t => t.ManualElection is { } manual ? (manual ? 1 : 0) : null),
        DcfParam.Number(
            "ELECTION_SWITCH_THRESHOLD", 0, 2_000_000, "s (0: priorities count at elections only)",
            (s, _) => $"{Stream}priority-switch-after = {s}s",
            c => Ms(c, Stream + "priority-switch-after") / 1000,
            s => new RaftTuning { PrioritySwitchAfter = TimeSpan.FromSeconds(s) },
            t => t.PrioritySwitchAfter is { } after ? (long)after.TotalSeconds : null),
        DcfParam.Own(AutoPriority, 0, 1, "(0: Dcf.SetElectionPriorityAsync changes nothing)", 1) with { IsReadLater = true },
        DcfParam.Text(DataPath, "a folder"),
        DcfParam.Words(
            LogLevel,
            "RUN_ERR, RUN_WAR, RUN_INF, DEBUG_ERR, DEBUG_WAR, DEBUG_INF, MEC, OPER, TRACE and PROFILE joined by |, or NONE",
            DcfLogLevel.Parse,
            level => $"akka.loglevel = {DcfLogLevel.ToAkka(level)}",
            c => DcfLogLevel.FromAkka(c.GetString("akka.loglevel", "INFO"))),
        .. DcfLogFiles.Params,
        DcfParam.Number(
            "DN_FLOW_CONTROL_RTO", 0, 2_000_000, "s (0: no bound)",
            (s, _) => $"{Stream}pace-apply-time = {s}s",
            c => Ms(c, Stream + "pace-apply-time") / 1000,
            s => new RaftTuning { PaceApplyTime = TimeSpan.FromSeconds(s) },
            t => t.PaceApplyTime is { } time ? (long)time.TotalSeconds : null),
        DcfParam.Number(
            "DN_FLOW_CONTROL_RPO", 0, 2_000_000, "s (0: no bound)",
            (s, _) => $"{Stream}pace-lag-time = {s}s",
            c => Ms(c, Stream + "pace-lag-time") / 1000,
            s => new RaftTuning { PaceLagTime = TimeSpan.FromSeconds(s) },
            t => t.PaceLagTime is { } time ? (long)time.TotalSeconds : null),
        DcfParam.Words(
            MajorityGroups, "numbers of groups above 0 joined by commas, or nothing", Groups, _ => string.Empty, _ => string.Empty),
        DcfParam.Number(
            "MEC_BATCH_SIZE", 0, 1024, "(0: no batching)",
            (entries, _) => $"{Stream}max-batch-entries = {Math.Max(1, entries)}",
            c => c.GetInt(Stream + "max-batch-entries")),
        DcfParam.Number(
            "MEC_FRAGMENT_SIZE", 32, 10_240, "K bytes, the same on all nodes",
            (kilo, _) => $"{Tcp}maximum-frame-size = {kilo * 1024}b",
            c => (c.GetByteSize(Tcp + "maximum-frame-size", 128_000) ?? 128_000) / 1024),
        DcfParam.Number(
            "CONNECT_TIMEOUT", 10, 600_000, "ms",
            (ms, _) => $"{Tcp}connection-timeout = {ms}ms",
            c => (long)c.GetTimeSpan(Tcp + "connection-timeout", TimeSpan.FromSeconds(15)).TotalMilliseconds),
        DcfParam.Number(
            "STG_POOL_MAX_SIZE", 32, 1 << 20, Mega,
            (mega, _) => $"{Stream}in-memory-tail-bytes = {mega}MiB",
            c => (c.GetByteSize(Stream + "in-memory-tail-bytes", null) ?? 0) >> 20),
        DcfParam.Number(
            DataFileSize, 10, 2048, Mega + ", for the journal raft-actors.journal.wal",
            (mega, _) => $"raft-actors.journal.wal.segment-size = {mega}MiB",
            c => (c.GetByteSize("raft-actors.journal.wal.segment-size", 32 << 20) ?? 0) >> 20),
        DcfParam.Number(
            "COMPRESS_ALGORITHM", 0, 2, "(0: none, 1: zstd, 2: lz4), for what this node stores and sends",
            (algorithm, _) => $"{Stream}compression = {Algorithms[algorithm]}",
            c => Math.Max(0, Array.IndexOf(Algorithms, c.GetString(Stream + "compression")))),
        DcfParam.Number(
            "COMPRESS_LEVEL", 1, 22, "(at most 12 for lz4; higher is smaller and slower)",
            (level, _) => $"{Stream}compression-level = {level}",
            c => c.GetInt(Stream + "compression-level", 1)),
        DcfParam.Number(
            "SOCKET_TIMEOUT", 1000, 600_000, "ms for which a connection may be silent before it is reopened",
            (ms, _) => $"{Silence}acceptable-heartbeat-pause = {ms}ms\n{Silence}heartbeat-interval = {Math.Min(4000, ms / 4)}ms",
            c => (long)c.GetTimeSpan(Silence + "acceptable-heartbeat-pause", TimeSpan.FromMinutes(2)).TotalMilliseconds),
        DcfParam.Refused("MEC_AGENT_THREAD_NUM", Threads),
        DcfParam.Refused("MEC_REACTOR_THREAD_NUM", Threads),
        DcfParam.Refused(
            "MEC_CHANNEL_NUM", "two nodes share one connection in each direction; urgent messages are sent first"),
        DcfParam.Refused("REP_APPEND_THREAD_NUM", Threads),
        DcfParam.Refused("MEM_POOL_INIT_SIZE", Memory),
        DcfParam.Refused("MEM_POOL_MAX_SIZE", Memory),
        DcfParam.Refused("MEC_POOL_MAX_SIZE", Memory),
        DcfParam.Refused("STG_POOL_INIT_SIZE", Memory),
        Threshold(CpuThreshold, 100, "% of all processors, used by this process"),
        Threshold(QueueThreshold, int.MaxValue, "writes in flight"),
        Threshold(DiskThreshold, int.MaxValue, "us that the disk needs for a write"),
        DcfParam.Text(DcfTls.CertificateFile, "a PEM file with the certificate of this node"),
        DcfParam.Text(DcfTls.KeyFile, "a PEM file with its private key"),
        DcfParam.Text(DcfTls.Authorities, "a PEM file with the trusted certificate authorities"),
        DcfParam.Text(DcfTls.Revocations, "a PEM file with revoked certificates"),
        DcfParam.Text(DcfTls.Password, "the password of the private key") with { IsSecret = true },
        DcfParam.Text(
            DcfTls.EncryptedPassword, "the encrypted password of the private key, for the callback of Dcf.RegisterDecryptPwd")
            with { IsSecret = true },
        DcfParam.Own(DcfTls.NotifyTime, 7, 180, "days before the certificate expires", DcfTls.DefaultNotifyDays),
        DcfParam.Refused(
            "SSL_CIPHER",
            "connections use TLS 1.2 and 1.3 with the ciphers that the operating system allows (openssl.cnf; on Windows, group policy)"),
    ];

    private static readonly FrozenDictionary<string, DcfParam> ByName = All.ToFrozenDictionary(p => p.Name, StringComparer.Ordinal);

    /// <summary>The parameter of that name, one that can be used.</summary>
    /// <exception cref="DcfConfigurationException">There is none, or it has no meaning here.</exception>
    public static DcfParam Find(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (!ByName.TryGetValue(name, out DcfParam? found))
        {
            string allowed = string.Join(", ", All.Where(p => p.WhyNot is null).Select(p => p.Name).Order(StringComparer.Ordinal));
            throw new DcfConfigurationException($"There is no parameter \"{name}\". Allowed: {allowed}.");
        }

        return found.WhyNot is { } why
            ? throw new DcfConfigurationException($"The parameter {name} has no meaning here: {why}.")
            : found;
    }

    /// <summary>The numbers of groups in a value.</summary>
    public static int[] GroupsOf(string value) =>
        [.. value.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(g => int.Parse(g, CultureInfo.InvariantCulture))];

    public static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);

    public static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    public static bool TryNumber(string text, out long value) =>
        long.TryParse(text.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out value);

    /// <summary>
    /// DCF takes seconds, whatever its header says, and answers milliseconds. The two ranges do not meet, so milliseconds are taken too.
    /// </summary>
    private static DcfParam ElectionTimeout()
    {
        const int Min = 1000;
        const int Max = 600_000;
        return DcfParam.Number(
            "ELECTION_TIMEOUT", Min, Max, "ms",
            ElectionSettings,
            c => Ms(c, Stream + "election-timeout-min"),
            ms => new RaftTuning
            {
                ElectionTimeoutMin = TimeSpan.FromMilliseconds(ms),
                ElectionTimeoutMax = TimeSpan.FromMilliseconds(2 * ms),
            },
            t => t.ElectionTimeoutMin is { } timeout ? (long)timeout.TotalMilliseconds : null) with
        {
            Allowed = $"1 to {Max / 1000} s, or {Min} to {Max} ms",
            Parse = text => !TryNumber(text, out long value) ? null
                : value is >= 1 and <= Max / 1000 ? Text(value * 1000)
                : value is >= Min and <= Max ? Text(value)
                : null,
        };
    }

    /// <summary>What has to fit to the election timeout follows it, unless something else says more.</summary>
    private static string ElectionSettings(long ms, Config behind)
    {
        long session = Ms(behind, Stream + "session-timeout");
        string sessions = session < 4 * ms ? $"\n{Stream}session-timeout = {4 * ms}ms" : string.Empty;
        return $"{Stream}election-timeout-min = {ms}ms\n{Stream}election-timeout-max = {2 * ms}ms\n"
            + $"{Stream}heartbeat-interval = {ms / 10}ms{sessions}";
    }

    private static DcfParam Threshold(string name, long most, string what) =>
        DcfParam.Own(name, 0, most, what + "; above it, passive nodes have to wait (0: no bound)", 0) with { IsReadLater = true };

    private static long Ms(Config config, string key) => (long)config.GetTimeSpan(key).TotalMilliseconds;

    private static string? Groups(string text)
    {
        List<long> groups = [];
        foreach (string part in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            if (!TryNumber(part, out long group) || group is 0 or > int.MaxValue || groups.Contains(group))
            {
                return null;
            }

            groups.Add(group);
        }

        return string.Join(',', groups);
    }
}
