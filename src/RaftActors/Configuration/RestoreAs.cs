using Akka.Configuration;

namespace RaftActors.Internal.Configuration;

/// <summary><c>raft-actors.backup.restore-as</c>: what a restored cluster is for.</summary>
/// <param name="Purpose">Null if the setting is empty.</param>
/// <param name="AllowsJobs">A rehearsal may act on the world. Unlike the purpose, that is never stored.</param>
internal sealed record RestoreAs(RestorePurpose? Purpose, bool AllowsJobs = false)
{
    public const string Key = "raft-actors.backup.restore-as (Raft:RestoreAs)";

    /// <exception cref="RaftConfigurationException">The value is unknown.</exception>
    public static RestoreAs Read(Config section) => Parse(new SettingsReader(section, "raft-actors.backup").Text("restore-as"));

    /// <inheritdoc cref="Read"/>
    public static RestoreAs Parse(string? text) => text?.Trim().ToLowerInvariant() switch
    {
        null or "" => new(Purpose: null),
        "production" => new(RestorePurpose.Production),
        "rehearsal" => new(RestorePurpose.Rehearsal),
        "rehearsal-with-jobs" => new(RestorePurpose.Rehearsal, AllowsJobs: true),
        _ => throw new RaftConfigurationException(Key, text, "must be production, rehearsal or rehearsal-with-jobs"),
    };
}
