using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary>docs/getting-started/database.md and its template, with the packages.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class DatabaseTutorialSpec(PackagesFixture made, ITestOutputHelper log) : IClassFixture<PackagesFixture>, IDisposable
{
    private const int Hammer = 1;
    private const int Nails = 2;

    private static readonly int[] Nodes = [1, 2, 3];

    private readonly DatabaseTutorial _page = new(made, log);
    private readonly Dictionary<int, TestProgram> _programs = [];

    /// <summary>A folder with the shop of step 1 and its file.</summary>
    private string Plain => _page.FolderOf(0);

    public void Dispose() => _page.Dispose();

    [Fact]
    public async Task Reader_must_get_from_a_file_to_three_hosts_whose_answers_equal_those_of_one_process()
    {
        Assert.InRange(DatabaseTutorial.Page.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Length, 1, 2500);
        using Shopper ann = new("ann", _page.UrlOf(0));
        using Shopper bob = new("bob", [.. Nodes.Select(node => _page.UrlOf(node))]);

        await StartWithSqliteAsync(ann);
        await ReplicateAsync(ann);
        await DeployOneNodeAsync(ann);
        int orders = await GrowUnderLoadAsync(ann);
        Assert.Equal(await AnswersOfOneProcessAsync(orders), await bob.VisitAsync());
        await LoseHostAsync(bob);
        await TryBackupsAsync(bob);

        Assert.True(_page.IsFinished);
        string secret = (await File.ReadAllTextAsync($"{_page.Root}/app/secret")).Trim();
        Assert.DoesNotContain(_page.Lines, line => line.Contains(secret));
    }

    [Fact]
    public async Task Template_must_work_with_dotnet_ef_and_dotnet_watch_without_a_setting()
    {
        await made.RunTemplateAsync(made.Folder, "raft-database", "-n", "Tools");
        string project = Path.Combine(made.Folder, "Tools", "Tools");
        Task<string> EfAsync(params string[] arguments) =>
            made.RunAsync(project, "dotnet", ["tool", "exec", "dotnet-ef@10.0.12", "--yes", "--", .. arguments]);
        void Edit(string file, string text, string replacement) =>
            File.WriteAllText($"{project}/{file}", File.ReadAllText($"{project}/{file}").Replace(text, replacement));

        Edit("Product.cs", "public int Stock", "public int Price { get; set; } public int Stock");
        await made.RunAsync(project, "dotnet", "restore");
        await EfAsync("migrations", "add", "Prices");
        await EfAsync("database", "update");
        Assert.Matches("(?m)_Prices$", await EfAsync("migrations", "list", "--no-build"));

        Edit("Properties/launchSettings.json", "http://localhost:5080", _page.UrlOf(0));
        await StartAsync(0, new TestProgram("dotnet", "watch", "--non-interactive").In(project).AsBuild().With("HOME", _page.FolderOf(0))
            .With("DOTNET_CLI_HOME", Environment.GetEnvironmentVariable("DOTNET_CLI_HOME") ?? Environment.GetEnvironmentVariable("HOME"))
            .With("UseSharedCompilation", "false"));
        using Shopper ann = new("ann", _page.UrlOf(0));
        await ann.EnterAsync("Register");
        await ann.OrderAndAwaitShipmentAsync(Hammer);
        Assert.Single(_page.Lines, line => line.Contains("Application started"));

        // Hot reload cannot change a base class, and restarts the process.
        Edit("Product.cs", "class Product", "class Goods; public class Product : Goods");
        await Poll.UntilAsync(() => _page.Lines.Count(line => line.Contains("Application started")) == 2, TimeSpan.FromMinutes(5));
        Assert.Contains("Order 1: Hammer, shipped", await ann.GetAsync("/"));
    }

    private static void CopyFiles(string from, string pattern, string to) => Array.ForEach(
        Directory.GetFiles(from, pattern), file => File.Copy(file, Path.Combine(to, Path.GetFileName(file))));

    private async Task StartAsync(int node, TestProgram program)
    {
        _page.Start(node, _programs[node] = program);
        await AwaitStartAsync(node);
    }

    private async Task AwaitStartAsync(int node)
    {
        await Poll.UntilAsync(
            async () => _page[node].HasExited || await _page.TrySendAsync(node, HttpMethod.Get, "/Account") is { IsSuccess: true },
            TimeSpan.FromMinutes(5));
        Assert.False(_page[node].HasExited, $"{_page[node]}");
    }

    private async Task StartWithSqliteAsync(Shopper ann)
    {
        await _page.InstallTemplatesAsync();
        await StartAsync(0, _page.NextProgram());
        await ann.EnterAsync("Register");
        await ann.OrderAndAwaitShipmentAsync(Hammer);
        await _page[0].TerminateAsync();

        CopyFiles($"{_page.Root}/Shop", "shop.db*", Plain);
        (await new TestProgram("cp", "-r", $"{_page.Root}/Shop/bin/Debug/net10.0", $"{Plain}/bin").RunAsync()).MustBe(0);
        Assert.Empty(Directory.GetFiles($"{Plain}/bin", "RaftActors*"));
    }

    private async Task ReplicateAsync(Shopper ann)
    {
        await _page.RunAsync();
        Array.ForEach([1, 2, 3], _ => _page.Patch("Shop/Program.cs"));
        await StartAsync(0, _page.NextProgram());
        Assert.Contains("Order 1: Hammer, shipped", await ann.EnterAsync("Login"));
        await _page[0].TerminateAsync();
    }

    private async Task DeployOneNodeAsync(Shopper ann)
    {
        // The old shop has run on the first host too, and its customer must stay logged in.
        string app = Directory.CreateDirectory($"{_page.FolderOf(1)}/app").FullName;
        await StartAsync(0, _page.Application(0, $"{Plain}/bin/Shop.dll", $"--contentRoot={app}/").With("HOME", _page.FolderOf(1)));
        await ann.EnterAsync("Login");
        await _page[0].TerminateAsync();

        _page.Save();
        await _page.RunAsync();
        await StartAsync(1, _page.NextProgram());
        Assert.Matches("(?s)^(?=.*raft-keys)(?=.*raft-startup).*shop", await _page.RunAsync());
        ann.Servers = [_page.UrlOf(1)];
        Assert.Contains("Order 1: Hammer, shipped", await ann.GetAsync("/"));
    }

    /// <summary>Returns the number of orders that were placed meanwhile.</summary>
    private async Task<int> GrowUnderLoadAsync(Shopper ann)
    {
        _page.Patch("Shop/appsettings.Production.json");
        await _page.RunAsync();
        Array.ForEach([2, 3], node => _page.Start(node, _programs[node] = _page.NextProgram()));
        await _page.LoggedAsync(2, "The application is waiting for the database");
        Task grown = Task.WhenAll(_page.RunAsync(), AwaitStartAsync(2), AwaitStartAsync(3));
        int orders = 0;
        for (; !grown.IsCompleted; orders++)
        {
            Assert.Contains("Thank you for your order.", await ann.OrderAsync(Nails));
        }

        await grown;
        ann.Servers = [_page.UrlOf(3)];
        Assert.Contains($"Nails: {10_000 - orders} in stock", await ann.GetAsync("/"));
        _page.Note($"{orders} orders were placed while the cluster grew");
        return orders;
    }

    private async Task<List<string>> AnswersOfOneProcessAsync(int earlierOrders)
    {
        await StartAsync(0, _page.Application(0, $"{Plain}/bin/Shop.dll").With("HOME", Plain));
        using Shopper ann = new("ann", _page.UrlOf(0));
        using Shopper bob = new("bob", _page.UrlOf(0));
        await ann.EnterAsync("Login");
        for (int i = 0; i < earlierOrders; i++)
        {
            await ann.OrderAsync(Nails);
        }

        List<string> answers = await bob.VisitAsync();
        await _page[0].TerminateAsync();
        Assert.Contains("That is sold out.", answers[^2]);
        Assert.StartsWith("400", answers[^1]);
        return answers;
    }

    private string[] ShipmentsOf(int node) => [.. _page.LinesOf(node).Where(line => line.Contains("Shipped order"))];

    private async Task LoseHostAsync(Shopper bob)
    {
        int shipper = Nodes.MaxBy(node => ShipmentsOf(node).Length);
        await _page.KillAsync(shipper);
        bob.Servers = [.. Nodes.Except([shipper]).Select(node => _page.UrlOf(node))];
        Assert.Contains("Thank you for your order.", await bob.OrderAndAwaitShipmentAsync(Nails));

        await StartAsync(shipper, _programs[shipper]);
        await _page.GetAsync(shipper, "/health/ready");
        Assert.Distinct(Nodes.SelectMany(ShipmentsOf));
    }

    private async Task TryBackupsAsync(Shopper bob)
    {
        // The manual promises that no more than this is missing from the backups.
        await Task.Delay(TimeSpan.FromSeconds(10));
        string production = await bob.GetAsync("/");
        await StartAsync(DatabaseTutorial.Copy, _page.NextProgram());
        bob.Servers = [_page.UrlOf(DatabaseTutorial.Copy)];
        Assert.Equal(production, await bob.GetAsync("/"));

        await bob.OrderAsync(Nails);
        await Task.Delay(TimeSpan.FromSeconds(3));
        Assert.Contains("Nails, open", await bob.GetAsync("/"));
    }
}
