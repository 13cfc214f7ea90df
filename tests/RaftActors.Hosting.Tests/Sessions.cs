namespace RaftActors.Hosting.Tests;

internal static class Sessions
{
    /// <summary>The default of 5 s does not cover a pause of the process and the election that follows it.</summary>
    public static SessionOptions Patient { get; } = new() { OpenTimeout = TimeSpan.FromMinutes(1) };
}
