using Akka.Configuration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Configuration;

/// <summary>The validated section <c>raft-actors.remoting</c>. reference.conf explains each setting and its trade-off.</summary>
public sealed class RemotingSettings
{
    // A fragment must carry something besides its headers.
    private const int MinFrame = 1024;

    private readonly string _section;

    internal RemotingSettings(Config config, string section)
    {
        _section = section;
        SettingsReader read = new(config, section);
        Transport = read.Text("transport");
        MaxFrameBytes = (int)read.Size("max-frame-bytes", 0, int.MaxValue);
        if (MaxFrameBytes is > 0 and < MinFrame)
        {
            throw read.Bad("max-frame-bytes", $"must be 0 (derived from Akka.Remote) or at least {MinFrame} bytes");
        }

        MaxMessageBytes = (int)read.Size("max-message-bytes", MinFrame, int.MaxValue);
        MaxUnfinishedMessages = read.Count("max-unfinished-messages");
        FragmentsInFlight = read.Count("fragments-in-flight");
        UnreachablePause = read.Duration("unreachable-pause");
        LogInterval = read.Duration("log-interval");
    }

    /// <summary><c>transport</c>.</summary>
    public string Transport { get; }

    /// <summary><c>max-frame-bytes</c>; 0 to use the transport's limit.</summary>
    public int MaxFrameBytes { get; }

    /// <summary><c>max-message-bytes</c>.</summary>
    public int MaxMessageBytes { get; }

    /// <summary><c>max-unfinished-messages</c>.</summary>
    public int MaxUnfinishedMessages { get; }

    /// <summary><c>fragments-in-flight</c>.</summary>
    public int FragmentsInFlight { get; }

    /// <summary><c>unreachable-pause</c>.</summary>
    public TimeSpan UnreachablePause { get; }

    /// <summary><c>log-interval</c>.</summary>
    public TimeSpan LogInterval { get; }

    /// <summary>Between members: a result of <see cref="MaxMessageBytes"/> with the headers around it.</summary>
    internal int MaxAssembledBytes => (int)Math.Min((long)MaxMessageBytes + MinFrame, int.MaxValue);

    /// <summary>For a process that may run no member. Only a member's start checks the section: a client takes the defaults.</summary>
    internal static RemotingSettings OfClient(Config config)
    {
        const string Section = "raft-actors.remoting";
        Config defaults = RaftSettings.Reference().GetConfig(Section);
        try
        {
            return new(config.HasPath(Section) ? config.GetConfig(Section).WithFallback(defaults) : defaults, Section);
        }
        catch (RaftConfigurationException)
        {
            return new(defaults, Section);
        }
    }

    /// <summary>A stream's largest message must fit into what a peer is willing to put together.</summary>
    internal void CheckFits(StreamSettings stream, string streamSection)
    {
        if (stream.LargestMessage > MaxMessageBytes)
        {
            throw new RaftConfigurationException(
                $"{_section}.max-message-bytes",
                MaxMessageBytes.ToString(System.Globalization.CultureInfo.InvariantCulture),
                $"must be at least {stream.LargestMessage} bytes, because {streamSection} allows entries of {stream.MaxEntrySize}, batches of {stream.MaxBatchBytes} and messages of {stream.MaxAppendBytes} bytes");
        }
    }
}
