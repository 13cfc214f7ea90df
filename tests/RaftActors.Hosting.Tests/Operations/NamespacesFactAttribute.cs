using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>A test that needs network namespaces and NAT. Where they are not available, it is skipped and says why.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NamespacesFactAttribute : FactAttribute
{
    private static readonly string? Absence = Task.Run(FindAbsenceAsync).GetAwaiter().GetResult();

    public NamespacesFactAttribute() => Skip = Absence;

    private static async Task<string?> FindAbsenceAsync()
    {
        const string Needs = "This test did not run. It needs Linux with iproute2 and nftables, and the right to create network namespaces";
        if (!OperatingSystem.IsLinux())
        {
            return $"{Needs}.";
        }

        try
        {
            using NetworkNamespace probe = await NetworkNamespace.CreateOuterAsync();
            await probe.RunAsync("""
                ip link add name probe type bridge
                ip link add name left type veth peer name right
                echo 1 > /proc/sys/net/ipv4/ip_forward
                nft 'table ip probe { chain out { type nat hook postrouting priority 100; masquerade; }; }'
                """);
            return null;
        }
        catch (Exception e)
        {
            return $"{Needs}: {e.Message}";
        }
    }
}
