using RaftActors.Tests.Shared;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Coordination.Tests;

[Trait("Tier", "Full")]
public sealed class TlsSpec
{
    [Fact]
    public async Task The_role_client_must_be_enough_to_hold_a_lock()
    {
        await using HostCluster cluster = new(1);
        TemporaryFolder folder = cluster.Folder;
        using TestAuthority authority = new("locks");
        await File.WriteAllTextAsync(folder.File("authority.pem"), authority.Pem);
        HostedNode voter = await HostedNode.StartVoterAsync(
            cluster, [.. Tls("Raft", "node1"), "Raft:Tls:Members:1=node1", "Raft:Tls:Clients:0=web"]);
        HostedNode client = await HostedNode.StartClientAsync(cluster, Tls("Lease", "web"));

        await using RaftLock held = await client.Locks.AcquireAsync("invoices").WaitAsync(Poll.Limit);

        Assert.StartsWith("akka.ssl.tcp", ((Akka.Actor.ExtendedActorSystem)client.System).Provider.DefaultAddress.ToString());
        Assert.Null(await voter.Locks.TryAcquireAsync("invoices"));

        string[] Tls(string section, string name)
        {
            authority.IssueTo(folder.File($"{name}.pfx"), name);
            return
            [
                $"{section}:Tls:Certificate={folder.File($"{name}.pfx")}", $"{section}:Tls:Password={TestAuthority.Password}",
                $"{section}:Tls:Authority={folder.File("authority.pem")}",
            ];
        }
    }
}
