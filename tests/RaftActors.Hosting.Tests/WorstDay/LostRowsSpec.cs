using System.Text.Json.Nodes;
using Microsoft.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>From a wrong deletion to the rows that are back, with only the tool and the backup folder.</summary>
[Collection(VirtualTime.Name)]
public sealed class LostRowsSpec
{
    private const string Customers = "SELECT group_concat(Customer, ' ') FROM (SELECT Customer FROM Orders ORDER BY Id)";

    [Fact]
    public async Task The_listing_must_show_the_statement_and_an_export_must_have_the_rows_before_it()
    {
        await using Shop shop = await new Shop().StartAsync();
        await using (ShopContext db = shop.On(1))
        {
            db.Orders.AddRange(new() { Customer = "anna" }, new() { Customer = "o'neil" }, new() { Customer = "bob" });
            await db.SaveChangesAsync();
            string name = "anna";
            await WaitAsync(1);
            await db.Orders.Where(order => order.Customer == name).ExecuteDeleteAsync();
        }

        await shop.SqlAsync($"UPDATE Orders SET Note = {"\e[2J\n" + new string('x', 5000)} WHERE Customer = {"o'neil"}");
        await WaitAsync(10);

        (int Code, string Output) list =
            await shop.Hosts.RunToolAsync("backup", "--list", shop.Folder, "--around", Shop.Now, "--seconds", "60", "--table");
        Expect(list, 0, "DELETE FROM \"Orders\" AS \"o\" WHERE \"o\".\"Customer\" = 'anna';");
        Expect(list, 0, @"'\\u001B\[2J\\nx{195}…' WHERE Customer = 'o''neil'");
        Assert.DoesNotMatch("\e|raft-keys|raft-startup|[0-9A-F]{40}", list.Output);
        string deletion = list.Output.Split('\n').Single(line => line.Contains("DELETE FROM", StringComparison.Ordinal));
        string before = Text(DateTimeOffset.Parse(deletion.Split(' ')[0], null).AddMilliseconds(-1));

        Assert.Equal("anna o'neil bob", Shop.ReadFile(await ExportAsync(shop, "before.db", "--until", before), Customers));
        Assert.Equal("o'neil bob", Shop.ReadFile(await ExportAsync(shop, "newest.db"), Customers));
        Assert.Empty(Directory.GetDirectories(shop.Hosts.Folder.Path, "*.partial"));

        // What ".mode insert" of the guide writes.
        string rows = shop.Hosts.Folder.File("rows.sql");
        File.WriteAllText(rows, Shop.ReadFile(
            shop.Hosts.Folder.File("before.db"),
            "SELECT 'INSERT INTO Orders VALUES(' || Id || ',' || quote(Customer) || ',NULL);' FROM Orders WHERE Customer = 'anna'"));
        string sql = $"sql --node {shop.Hosts.Address(1)} --stream {Shop.Name} --file {rows} --system {shop.Hosts.Name}";
        string words = (await shop.Hosts.RunToolAsync(sql.Split(' '))).Output.Split("--confirm \"")[1].Split('"')[0];
        Expect(await shop.Hosts.RunToolAsync([.. sql.Split(' '), "--confirm", words]), 0);
        Assert.Equal("anna o'neil bob", await shop.ReadAsync(Customers));
        await WaitAsync(10);
        Assert.Equal("anna o'neil bob", Shop.ReadFile(await ExportAsync(shop, "repaired.db"), Customers));
        Expect(await shop.Hosts.RunToolAsync("backup", "--list", shop.Folder, "--around", Shop.Now, "--seconds", "60"), 0, @"VALUES\(1,");
    }

    [Fact]
    public async Task A_long_transaction_must_be_cut_but_show_each_kind_of_statement()
    {
        await using Shop shop = await new Shop(1).StartAsync();
        await using (ShopContext db = shop.On(1))
        {
            await db.Database.BeginTransactionAsync();
            db.Orders.AddRange(Enumerable.Range(0, 1000).Select(n => new ShopContext.Order { Customer = $"customer {n}" }));
            await db.SaveChangesAsync();
            await db.Database.ExecuteSqlAsync($"DELETE FROM Orders WHERE Id = {7} AND Customer <> '@p0'");
            await db.Database.CommitTransactionAsync();
        }

        await WaitAsync(10);

        string output = (await shop.Hosts.RunToolAsync("backup", "--list", shop.Folder, "--around", Shop.Now, "--seconds", "60")).Output;
        string line = output.Split('\n').Single(line => line.Contains("customer 0", StringComparison.Ordinal));
        string command = (string)JsonNode.Parse(line)!["command"]!;
        Assert.Matches("DELETE FROM Orders WHERE Id = 7 AND Customer <> '@p0'; … and 9.. more statements$", command);
        Assert.InRange(command.Length, 4000, 5000);
    }

    [Fact]
    public async Task An_export_must_begin_with_a_whole_backup_and_refuse_what_it_cannot_give()
    {
        await using Shop shop = await new Shop(1).StartAsync();
        await shop.SqlAsync($"INSERT INTO Orders (Customer) VALUES ('anna')");
        await shop.Hosts.Catalog(1).CreateAsync("bob");
        await shop.Hosts.System(1).GetRaftStream(Shop.Name).TakeSnapshotAsync();
        await WaitAsync(10);
        Array.ForEach(Directory.GetDirectories(shop.Folder), node => Directory.Delete(node, recursive: true));
        await WaitAsync(30);
        await shop.SqlAsync($"INSERT INTO Orders (Customer) VALUES ('bob')");
        await WaitAsync(10);

        Assert.Equal("anna bob", Shop.ReadFile(await ExportAsync(shop, "shop.db"), Customers));
        string[] export = ["sqlite", "export", "--from", shop.Folder, "--out", shop.Hosts.Folder.File("no.db"), "--stream"];
        Expect(await shop.Hosts.RunToolAsync([.. export, "shop", "--until", "2001-01-01T00:00:00Z"]), 1, "nearest time");
        Expect(await shop.Hosts.RunToolAsync([.. export, "shpo"]), 1, "The folder has the streams .*shop");
        Expect(await shop.Hosts.RunToolAsync([.. export, "accounts/bob"]), 1, "was not written: Stream accounts/bob");
    }

    private static async Task<string> ExportAsync(Shop shop, string name, params string[] options)
    {
        string path = shop.Hosts.Folder.File(name);
        string[] export = ["sqlite", "export", "--from", shop.Folder, "--stream", Shop.Name, "--out", path];
        Expect(await shop.Hosts.RunToolAsync([.. export, .. options]), 0);
        return path;
    }
}
