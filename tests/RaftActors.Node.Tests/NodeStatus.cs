using System.Text.Json;
using Akka.Configuration;
using RaftActors.Node.Commands;

namespace RaftActors.Node.Tests;

internal static class NodeStatus
{
    /// <summary>What a node with one stream says of it; null when it does not answer, or answers before its stream is there.</summary>
    /// <remarks>It asks from this process: a process for each poll would take the processors from the node that it waits for.</remarks>
    public static async Task<JsonElement?> AskAsync(int port)
    {
        IReadOnlyList<string> lines = [];
        await AskingSystem.AskAsync(
            Config.Empty,
            TimeSpan.Zero,
            async admin =>
            {
                try
                {
                    lines = await admin.GetStatusAsync($"127.0.0.1:{port}", "raftactors", TimeSpan.FromSeconds(30));
                }
                catch (NodeUnreachableException)
                {
                    // The caller asks again, and should not do so at once.
                    await Task.Delay(200);
                }

                return ExitCode.Ok;
            },
            CancellationToken.None);
        return lines is [{ } status] ? JsonDocument.Parse(status).RootElement : null;
    }
}
