using System.Text.Json;

namespace RaftActors.Administration;

/// <summary>
/// Which requests a node's release understands. Keys of <see cref="StreamStatusJson"/> are only ever added, so a key that came with a
/// release identifies it, while the wording of a refusal may change.
/// </summary>
internal static class NodeRelease
{
    /// <summary>Since 0.2.0.</summary>
    public static bool TakesRecoveryAddresses(JsonElement status) => status.TryGetProperty("identity", out _);

    /// <summary>Since 0.3.0.</summary>
    public static bool HasBackups(JsonElement status) => status.TryGetProperty("state_machine_version", out _);

    /// <summary>After 0.3.0.</summary>
    public static bool ReadsGaps(JsonElement status) => status.TryGetProperty("log_format", out _);
}
