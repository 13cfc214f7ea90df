using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests.RedisClients;

/// <summary>A test that needs Node.js and the packages of this folder, which .ci/run installs.</summary>
internal sealed class NodeClientsFactAttribute : FactAttribute
{
    public static readonly string Folder = Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests", "RedisClients");

    public NodeClientsFactAttribute() =>
        Skip = Directory.Exists(Path.Combine(Folder, "node_modules", "redis")) ? null : $"This test needs 'npm install' in {Folder}.";
}
