using Examples.Shared;

namespace Bank.Demo;

/// <summary>Customers deposit on three nodes while the journal's leader is killed. In the end, accounts and ledger are audited.</summary>
internal sealed class BankDemo(Demonstration scene, string[] peers, string[] urls) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);
    private static readonly string[] Names = ["ada", "bob", "cleo", "dan", "eve", "finn", "gia", "hugo", "ida", "jon", "kim", "leo"];

    private readonly Customers _customers = new(urls, Patience);
    private readonly Dictionary<int, OwnProcess> _nodes = [];

    public static Task<int> RunAsync(string[] args) => Demonstration.RunAsync("bank", args, async scene =>
    {
        string[] addresses = Demonstration.FreeAddresses(6);
        using BankDemo demo = new(scene, addresses[..3], [.. addresses[3..].Select(address => $"http://{address}")]);
        return await demo.RunAsync();
    });

    /// <summary>A node's standard input closes when the demonstration ends, even if that is killed.</summary>
    public static void StopWithDemo(WebApplication node)
    {
        if (node.Configuration.GetValue<bool>("EndWithInput"))
        {
            _ = Task.Factory.StartNew(Console.In.ReadToEnd, TaskCreationOptions.LongRunning)
                .ContinueWith(_ => node.Lifetime.StopApplication(), TaskScheduler.Default);
        }
    }

    public void Dispose()
    {
        _customers.Dispose();
        _nodes.Values.ToList().ForEach(node => node.Dispose());
    }

    private async Task<int> RunAsync()
    {
        scene.Say($"three nodes start; try curl {urls[0]}/ledger");
        Array.ForEach([1, 2, 3], Start);
        await UntilAsync("the cluster is up", reports => reports.All(report => report.Members == 3));
        await Task.WhenAll(Names.Select(_customers.DepositAsync));

        // Half of the accounts get no further message, so only remember-entities can start them again.
        using CancellationTokenSource stop = new();
        Task load = _customers.KeepDepositingAsync(Names[..6], TimeSpan.FromMilliseconds(50), stop.Token);
        await Task.Delay(scene.Load);
        NodeReport[] before = await UntilAsync("the journal has a leader", reports => reports.Any(report => report.LeadsJournal));
        scene.Say($"{_customers.Deposits} deposits; {Placement(before)}");

        int leader = Array.FindIndex(before, report => report.LeadsJournal) + 1;
        _nodes[leader].Dispose();
        _nodes.Remove(leader);
        scene.Say($"kill -9 of node {leader}, the journal's leader");
        await UntilAsync("the journal has a new leader", reports => reports.Any(report => report.LeadsJournal));
        scene.Say("the journal has a new leader");
        NodeReport[] after = await UntilAsync("all accounts run", reports => reports.Sum(report => report.Accounts.Length) == Names.Length);
        scene.Say($"the leases of node {leader} have expired, and its accounts have recovered; {Placement(after)}");

        Start(leader);
        await UntilAsync("the node is back", reports => reports.All(report => report.Members == 3));
        scene.Say($"node {leader} is back; {_customers.Deposits} deposits");
        await Task.Delay(scene.Load);
        await stop.CancelAsync();
        await load;

        List<string> differences;
        for (TimeSpan end = scene.Elapsed + Patience; (differences = await _customers.CompareAsync()).Count > 0 && scene.Elapsed < end;)
        {
            await Task.Delay(200);
        }

        differences.ForEach(scene.Say);
        scene.Say($"{_customers.Deposits} deposits were acknowledged; {differences.Count} accounts differ from that, or from the ledger");
        int failed = (await Task.WhenAll(_nodes.Values.Select(node => node.StopAsync())).WaitAsync(Patience)).Count(code => code != 0);
        scene.Say(failed == 0 ? "all nodes have stopped" : $"{failed} nodes have failed while stopping");
        return differences.Count + failed;
    }

    private void Start(int id) => _nodes[id] = new OwnProcess(
        Path.Combine(scene.Folder, $"node{id}.log"),
        [
            "node", $"--Raft:NodeId={id}", $"--Raft:DataPath={Path.Combine(scene.Folder, $"node{id}")}", $"--urls={urls[id - 1]}",
            .. peers.Select((peer, i) => $"--Raft:Nodes:{i + 1}={peer}"),
            "--EndWithInput=true",
        ]);

    private string Placement(NodeReport[] reports) =>
        string.Join("; ", _nodes.Keys.Order().Zip(reports, (id, report) => $"node {id}: {string.Join(' ', report.Accounts)}"));

    /// <summary>Returns the reports of the running nodes, ordered by ID.</summary>
    private async Task<NodeReport[]> UntilAsync(string what, Func<NodeReport[], bool> condition)
    {
        for (TimeSpan end = scene.Elapsed + Patience; scene.Elapsed < end; await Task.Delay(200))
        {
            NodeReport?[] answers = await Task.WhenAll(_nodes.Keys.Order().Select(id => _customers.ReportOfAsync(urls[id - 1])));
            NodeReport[] reports = [.. answers.OfType<NodeReport>()];
            if (reports.Length == answers.Length && condition(reports))
            {
                return reports;
            }
        }

        throw new TimeoutException($"It took too long until {what}.");
    }
}
