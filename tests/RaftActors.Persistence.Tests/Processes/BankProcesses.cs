using System.Text.RegularExpressions;
using Bank;
using Bank.Demo;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Persistence.Tests.Processes;

/// <summary>Processes of examples/Bank, and customers who fail as soon as an account has lost a deposit or has one twice.</summary>
internal sealed partial class BankProcesses : WebProcesses
{
    private static readonly string[] Busy = ["ada", "bob", "cleo", "dan"];

    // They get one deposit, and no other message before the audit. So only remember-entities can start them again.
    private static readonly string[] Idle = ["eve", "finn", "gia", "hugo", "ida", "jon", "kim", "leo"];

    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<TestProcess, int> _loggedAtOpening = [];
    private Task _load = Task.CompletedTask;

    public BankProcesses(int nodes, ITestOutputHelper output)
        : base(output)
    {
        Nodes = [.. Enumerable.Range(1, nodes)];
        Customers = new Customers([.. Nodes.Select(node => UrlOf(node))], 2 * Poll.Limit);
    }

    public static string Program { get; } = Path.Combine(
        Repository.Root,
        "examples/Bank",
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests/RaftActors.Persistence.Tests"), AppContext.BaseDirectory),
        "Bank.dll");

    public int[] Nodes { get; }

    public Customers Customers { get; }

    /// <summary>Without rebalancing, a node that stays healthy has no reason to stop an account.</summary>
    public void StartNode(int node, string hocon, string[] settings) => Start(node, Application(
        node,
        Program,
        ["node", "--EndWithInput=true", $"--Raft:Hocon=akka.cluster.sharding.rebalance-interval = 1h, {hocon}", .. settings]));

    /// <summary>Waits for these nodes, opens the accounts, and keeps depositing into the busy ones.</summary>
    public async Task OpenAsync(params int[] nodes)
    {
        await UntilMembersAsync(nodes);
        await Task.WhenAll(Busy.Concat(Idle).Select(Customers.DepositAsync));
        _load = Customers.KeepDepositingAsync(Busy, TimeSpan.FromMilliseconds(150), _stop.Token);
        await UntilServedByAsync(nodes);

        // On a busy machine, the first writes of cold processes can take longer than any election.
        Array.ForEach(nodes, node => _loggedAtOpening[this[node]] = this[node].Output.Length);
    }

    public Task<NodeReport[]> UntilAsync(int[] nodes, Func<NodeReport[], bool> condition, string what) => Noted(what, Poll.UntilAsync(
        async () =>
        {
            await Task.Delay(200);
            await (_load.IsCompleted ? _load : Task.CompletedTask);
            return (await Task.WhenAll(nodes.Select(node => Customers.ReportOfAsync(UrlOf(node))))).OfType<NodeReport>().ToArray();
        },
        reports => reports.Length == nodes.Length && condition(reports),
        what: what));

    public Task UntilMembersAsync(params int[] nodes) =>
        UntilAsync(nodes, reports => reports.All(report => report.Members == nodes.Length), $"the members are {string.Join(", ", nodes)}");

    public Task UntilLoggedAsync(string text) =>
        UntilAsync([], _ => Lines.Any(line => line.Contains(text, StringComparison.Ordinal)), $"a node logs '{text}'");

    /// <summary>Waits until each account runs once on these nodes, and the busy ones take deposits.</summary>
    public async Task UntilServedByAsync(params int[] nodes)
    {
        await UntilAsync(
            nodes,
            reports => reports.SelectMany(report => report.Accounts).Order().SequenceEqual(Customers.Acknowledged.Keys.Order()),
            $"all accounts run on {string.Join(", ", nodes)}");
        Dictionary<string, long> before = Busy.ToDictionary(account => account, account => Customers.Acknowledged[account].Deposits);
        await UntilAsync([], _ => Busy.All(account => Customers.Acknowledged[account].Deposits > before[account] + 1), "deposits continue");
    }

    /// <summary>Since the opening, their current processes have had no failed write, lost lease or restarted account.</summary>
    public void AssertUndisturbed(params int[] nodes) => Assert.All(nodes, node =>
    {
        (string log, int opening) = (this[node].Output, _loggedAtOpening.GetValueOrDefault(this[node]));
        Assert.Equal("", string.Join('\n', Disturbance().Matches(log, opening).Select(line => line.Value)));
        Assert.Distinct(Recoveries(log[..opening]).Distinct().Concat(Recoveries(log[opening..])));

        static IEnumerable<string> Recoveries(string text) => Recovery().Matches(text).Select(line => line.Value);
    });

    /// <summary>Ends the deposits, and waits until accounts and ledger have exactly those that were acknowledged.</summary>
    public async Task AuditAsync()
    {
        await _stop.CancelAsync();
        await _load;
        await Poll.UntilAsync(Customers.CompareAsync, differences => differences.Count == 0);
        Note($"accounts and ledger have the {Customers.Deposits} acknowledged deposits");
    }

    /// <summary>SIGTERM, for all these nodes at once.</summary>
    public async Task TerminateAsync(params int[] nodes)
    {
        ProcessResult[] results = await Task.WhenAll(nodes.Select(node => this[node].TerminateAsync()));
        Note($"{string.Join(", ", nodes)} stopped after SIGTERM");
        Assert.All(results, result => result.MustBe(0));
    }

    public override void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        Customers.Dispose();
        base.Dispose();
    }

    [GeneratedRegex(
        @"(Failed to (persist|save|delete)|Persistence failure|Circuit ?Breaker|lease lost|remember.entit\w+ store|remembered shard).*",
        RegexOptions.IgnoreCase)]
    private static partial Regex Disturbance();

    [GeneratedRegex(@"Account \w+ has recovered")]
    private static partial Regex Recovery();

    private async Task<T> Noted<T>(string what, Task<T> wait)
    {
        T result = await wait;
        Note(what);
        return result;
    }
}
