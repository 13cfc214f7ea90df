using Microsoft.Extensions.Configuration;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The folder for continuous backups, and its faults. Each process reaches it through a link of its own, as through a mount. So one node
/// can lose it, and a killed process no longer reaches it while its code winds down.
/// </summary>
internal sealed class BackupFolder(Cluster cluster)
{
    private readonly Dictionary<ServiceNode, (Machine Machine, string Link)> _mounts = [];
    private readonly List<(ServiceNode Node, Fault Fault)> _faults = [];

    private enum Fault
    {
        Gone,
        Hung,
        FailingSyncs,
    }

    /// <summary>It holds the nodes' own folders if they share none.</summary>
    public string Root { get; } = cluster.NewFile("backups");

    public TimeSpan Retention { get; } = cluster.Plan.Setup.HasFlag(Setup.Expiring) ? TimeSpan.FromSeconds(16) : TimeSpan.FromDays(7);

    /// <summary>Turns backups on for a process that is about to start.</summary>
    public void Mount(ServiceNode node, Machine machine, IConfiguration settings)
    {
        string link = cluster.NewFile("mount");
        _mounts[node] = (machine, link);
        Directory.CreateSymbolicLink(link, TargetOf(node));
        _ = new Drive(link)
        {
            TotalBytes = 2 * Drive.UsualTotalBytes,
            WhileSyncing = Sync,
            OnUnsyncedRename = path => throw new ViolationException("a write is not on the disk", $"{node} publishes {path}"),
        };
        Connect(node, machine, link);
        machine.OnKill = () => Connect(node, machine, link);
        (settings["Raft:BackupPath"], settings["Raft:BackupRetention"]) = (link, $"{Retention}");

        // The threads of a frozen machine run on, so this is where its writer stops.
        bool Sync()
        {
            do
            {
                Thread.Sleep(Has(node, Fault.Hung) || machine.IsFrozen ? 50 : 2);
            }
            while (!machine.IsKilled && (Has(node, Fault.Hung) || machine.IsFrozen));
            return !machine.IsKilled && !Has(node, Fault.FailingSyncs);
        }
    }

    /// <summary>The fault outlasts restarts of the nodes.</summary>
    public async Task FailAsync(ServiceNode[] nodes, double seconds)
    {
        Fault fault = cluster.OneOf(Enum.GetValues<Fault>());
        cluster.Trace.Note($"  the backup folder is {fault} on {string.Join(", ", nodes.AsEnumerable())} for {seconds:0.0} s");
        cluster.Past.OnFolderFault(seconds);
        Change(_faults.Add);
        await EventLoop.DelayAsync(seconds);
        Change(one => _faults.Remove(one));

        void Change(Action<(ServiceNode, Fault)> change)
        {
            foreach (ServiceNode node in nodes)
            {
                change((node, fault));
                Connect(node, _mounts[node].Machine, _mounts[node].Link);
            }
        }
    }

    /// <summary>No fault harms a file. Only a date that is wrong by more than the retention lets some expire early.</summary>
    public async Task<Tool.Result> VerifyAsync()
    {
        Tool.Result result = await new Tool(cluster).RunAsync(["backup", "--verify", Root]);
        bool hasExpiredEarly = cluster.Past.ClockError > Retention && result.Output.Contains(" is missing.", StringComparison.Ordinal)
            && !result.Output.Contains("damaged", StringComparison.Ordinal);
        ViolationException.ThrowUnless(result.ExitCode == 0 || hasExpiredEarly, "the backup folder is not intact", () => result.Output);
        return result;
    }

    /// <summary>Whether the folder that this node gets has any backups.</summary>
    public bool HasBackupsFor(ServiceNode node) => Directory.EnumerateFiles(TargetOf(node), "*.raftlog", SearchOption.AllDirectories).Any();

    private bool Has(ServiceNode node, Fault fault) => _faults.Contains((node, fault));

    private string TargetOf(ServiceNode node) =>
        Directory.CreateDirectory(Path.Combine(Root, cluster.Plan.Setup.HasFlag(Setup.Unshared) ? $"{node.Id}" : "")).FullName;

    /// <summary>While the folder is out of reach, a file takes the place of the link, so that the process cannot create another.</summary>
    private void Connect(ServiceNode node, Machine machine, string link)
    {
        Action<string> delete = Directory.Exists(link) ? Directory.Delete : File.Delete;
        delete(link);
        if (machine.IsKilled || Has(node, Fault.Gone))
        {
            File.WriteAllText(link, "");
        }
        else
        {
            Directory.CreateSymbolicLink(link, TargetOf(node));
        }
    }
}
