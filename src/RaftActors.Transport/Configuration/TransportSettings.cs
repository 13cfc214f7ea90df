using System.Net;
using Akka.Configuration;

namespace RaftActors.Transport.Configuration;

/// <summary>The settings of one transport; reference.conf says what each means.</summary>
internal sealed record TransportSettings
{
    private const int SmallestFrame = 32_000;
    private const int LargestFrame = 1 << 30;
    private const int DefaultHighWaterMark = 4 * 1024 * 1024;

    public string Hostname { get; init; } = "";

    public int Port { get; init; }

    public string PublicHostname { get; init; } = "";

    public int PublicPort { get; init; }

    public bool PreferIpV6 { get; init; }

    public bool EnforceIpFamily { get; init; }

    public TimeSpan ConnectionTimeout { get; init; } = TimeSpan.FromSeconds(15);

    public int MaximumFrameSize { get; init; } = 128_000;

    /// <summary>Bytes that may wait for one peer.</summary>
    public int HighWaterMark { get; init; } = DefaultHighWaterMark;

    public int SendBufferSize { get; init; }

    public int ReceiveBufferSize { get; init; }

    public int ReaderThreads { get; init; }

    public int Backlog { get; init; } = 4096;

    public bool NoDelay { get; init; } = true;

    public bool KeepAlive { get; init; } = true;

    public bool BigEndian { get; init; }

    /// <summary>Null without TLS.</summary>
    public TlsSettings? Tls { get; init; }

    /// <exception cref="ConfigurationException">A value is not allowed; says which and what is.</exception>
    public static TransportSettings From(SettingsSection section)
    {
        string hostname = section.Text("hostname");
        if (hostname.Length == 0)
        {
            hostname = IPAddress.Any.ToString();
        }

        string publicHostname = section.Text("public-hostname");
        _ = section.OneOf("transport-protocol", "tcp");
        int highWaterMark = section.Bytes("write-buffer-high-water-mark", 0, int.MaxValue);
        return new TransportSettings
        {
            Hostname = hostname,
            Port = section.Number("port", 0, ushort.MaxValue),
            PublicHostname = publicHostname.Length > 0 ? publicHostname : hostname,
            PublicPort = section.Number("public-port", 0, ushort.MaxValue),
            PreferIpV6 = section.Switch("dns-use-ipv6"),
            EnforceIpFamily = section.Switch("enforce-ip-family"),
            ConnectionTimeout = section.Time("connection-timeout", TimeSpan.FromMilliseconds(1), TimeSpan.FromDays(1)),
            MaximumFrameSize = section.Bytes("maximum-frame-size", SmallestFrame, LargestFrame),
            HighWaterMark = highWaterMark > 0 ? highWaterMark : DefaultHighWaterMark,
            SendBufferSize = section.Bytes("send-buffer-size", 0, LargestFrame),
            ReceiveBufferSize = section.Bytes("receive-buffer-size", 0, LargestFrame),
            ReaderThreads = section.Number("reader-threads", 0, 10_000),
            Backlog = section.Number("backlog", 1, int.MaxValue),
            NoDelay = section.Switch("tcp-nodelay"),
            KeepAlive = section.Switch("tcp-keepalive"),
            BigEndian = section.OneOf("byte-order", "little-endian", "big-endian") == "big-endian",
            Tls = TlsSettings.From(section),
        };
    }
}
