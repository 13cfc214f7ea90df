using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Remoting;

/// <summary>
/// Filters out the several log lines that Akka.Remote writes at every failed attempt to reach a member; <see cref="MemberWatch"/> logs once
/// when a member becomes unreachable and once when it returns. Lines about other addresses, and other lines about members, are kept. Part
/// of <see cref="MemberSystem.Setup"/>; for a system that is created otherwise, put it into a <see cref="LogFilterSetup"/>.
/// </summary>
internal sealed class PeerLogFilter : LogFilterBase
{
    // How the lines about a lost connection and a failed attempt begin in Akka.Remote; a test notices when they change.
    private static readonly string[] Attempts =
    [
        "Tried to associate with unreachable remote address",
        "Association with remote system",
        "AssociationError",
        "Disassociated",
        "Removing receive buffers for",
        "No response from remote for outbound association",
        "Quarantined address",
    ];

    private readonly ConcurrentDictionary<string, bool> _members = new();

    /// <inheritdoc/>
    public override LogFilterType FilterType => LogFilterType.Content;

    /// <inheritdoc/>
    public override LogFilterDecision ShouldKeepMessage(LogEvent content, string? expandedMessage = null)
    {
        if (_members.IsEmpty || content.Message is not { } message)
        {
            return LogFilterDecision.NoDecision;
        }

        string format = message is LogMessage { Format: { } template } ? template : message as string ?? string.Empty;
        if (!Attempts.Any(a => format.StartsWith(a, StringComparison.Ordinal)))
        {
            return LogFilterDecision.NoDecision;
        }

        // Some name the address only in the path of the actor that writes them.
        string text = Uri.UnescapeDataString($"{content.LogSource} {expandedMessage ?? message}");
        return _members.Keys.Any(m => Names(text, m)) ? LogFilterDecision.Drop : LogFilterDecision.NoDecision;
    }

    /// <summary>The filter of an actor system; null when it was created without one.</summary>
    internal static PeerLogFilter? Of(Settings system) =>
        system.Setup.Get<LogFilterSetup>() is { HasValue: true } setup ? Of(setup.Value) : null;

    /// <summary>Null if the setup has only the application's own filters.</summary>
    internal static PeerLogFilter? Of(LogFilterSetup setup) => setup.Filters.OfType<PeerLogFilter>().FirstOrDefault();

    // Only host and port count. The layers of Akka.Remote spell the protocol differently, and a system that has not started has no name.
    internal void Add(Address member) => _members.TryAdd($"@{member.Host}:{member.Port}", true);

    // Port 425 is not port 4251.
    private static bool Names(string text, string member)
    {
        int at = text.IndexOf(member, StringComparison.Ordinal);
        return at >= 0 && (at + member.Length == text.Length || !char.IsAsciiDigit(text[at + member.Length]));
    }
}
