using RaftActors.Tests.Shared;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Coordination.Tests;

public sealed class TlsSpec
{
    [Fact]
    public async Task The_role_client_must_be_enough_to_hold_a_lock_and_to_be_woken()
    {
        await using HostCluster cluster = new(1);
        TemporaryFolder folder = cluster.Folder;
        using TestAuthority authority = new("locks");
        await File.WriteAllTextAsync(folder.File("authority.pem"), authority.Pem);
        HostedNode voter = await HostedNode.StartVoterAsync(
            cluster, [.. Tls("Raft", "node1"), "Raft:Tls:Members:1=node1", "Raft:Tls:Clients:0=web"]);
        HostedNode client = await HostedNode.StartClientAsync(
            cluster, [.. Tls("Lease", "web"), "Lease:Tls:Members:1=node1", "Lease:Timeout=01:00:00"]);

        await using RaftLock held = await client.Locks.AcquireAsync("invoices").WaitAsync(Poll.Limit);

        Assert.StartsWith("akka.ssl.tcp", ((Akka.Actor.ExtendedActorSystem)client.System).Provider.DefaultAddress.ToString());
        Assert.Null(await voter.Locks.TryAcquireAsync("invoices"));

        // The client's next renewal would come too late.
        RaftLock first = await voter.Locks.AcquireAsync("orders").WaitAsync(Poll.Limit);
        Task<RaftLock> waiter = client.Locks.AcquireAsync("orders");
        await using RaftLock afterQueueing = await client.Locks.AcquireAsync("later").WaitAsync(Poll.Limit);
        await first.DisposeAsync();
        await using RaftLock second = await waiter.WaitAsync(Poll.Limit);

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
