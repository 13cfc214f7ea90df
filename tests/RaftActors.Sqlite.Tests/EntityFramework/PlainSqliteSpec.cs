using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using RaftActors.Sqlite.Tests.Moves;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>A context does on a stream what it does on plain SQLite, and all members agree.</summary>
public sealed partial class PlainSqliteSpec
{
    [Fact]
    public void Results_and_rows_must_be_those_of_plain_SQLite_on_all_members_and_after_a_replay()
    {
        using SqliteConnection plain = new("Data Source=:memory:");
        plain.Open();
        DbContextOptions<Library> options = new DbContextOptionsBuilder<Library>().UseSqlite(plain).Options;
        using (Library db = new(options) { IsPlain = true })
        {
            db.Database.EnsureCreated();
        }

        using BankCluster members = new(() => new Librarian());
        LocalCluster cluster = members.Cluster;
        List<string> rejected = [];
        foreach (string name in Operations.Writes.Keys.Concat(Operations.Reads.Keys))
        {
            Assert.Equal((name, OnPlain(name)), (name, OnStream(name)));
            Assert.Equal(Masked(Dump.Of(plain)), Masked(cluster.Query(members.Leader, new Dump())));
        }

        Assert.Equal(["duplicate", "check", "foreign key", "conflict", "overflow"], rejected);
        Assert.All(Operations.Reads.Keys, name => Assert.Equal(OnPlain(name), cluster.Query(members.Follower, new Ask(name))));

        cluster.Propose(members.Leader, new Run("generated values", TimeSpan.FromSeconds(1)));
        cluster.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(6, cluster.Query(members.Leader, new Dump()).Count(row => row.StartsWith("Loans", StringComparison.Ordinal)));

        // One member replays its whole log, in other batches than the first time.
        string[] rows = cluster.Query(members.Leader, new Dump());
        NodeId replaying = members.Follower;
        cluster.Stop(replaying);
        Directory.Delete(cluster.StateDirectoryOf(replaying), recursive: true);
        members.Start(replaying);
        cluster.Advance(TimeSpan.FromSeconds(5));
        Assert.All(cluster.Members, member => Assert.Equal(rows, cluster.Query(member, new Dump())));
        Assert.All(cluster.Members, member => Assert.Equal(StreamHealth.Healthy, cluster.Status(member).Health));

        string OnPlain(string name)
        {
            using Library db = new(options) { IsPlain = true };
            try
            {
                return Operations.Run(db, name);
            }
            catch (Exception e) when (e is DbUpdateException or SqliteException)
            {
                return e.InnerException?.Message ?? "refused";
            }
        }

        string OnStream(string name)
        {
            try
            {
                return cluster.Propose(members.Follower, new Run(name));
            }
            catch (CommandRejectedException e)
            {
                rejected.Add(name);
                return name is "conflict" or "overflow" ? "refused" : e.Message;
            }
        }
    }

    [Fact]
    public Task Check_of_the_test_kit_must_pass() => StateMachineCheck.RunStrictAsync(
        () => new Librarian(), [new Run("graph"), new Run("duplicate"), new Run("generated values")], [new Dump(), new Ask("order")]);

    [Fact]
    public void Package_for_plain_SQL_must_not_depend_on_EF_Core()
    {
        string assets = File.ReadAllText(Path.Combine(Repository.Root, "src/RaftActors.Sqlite/obj/project.assets.json"));
        Assert.Contains("\"Microsoft.Data.Sqlite.Core/10.0.0\"", assets, StringComparison.Ordinal);
        Assert.DoesNotMatch("EntityFrameworkCore[.\\w]*/", assets);
    }

    private static IEnumerable<string> Masked(string[] rows) =>
        rows.Select(row => Generated().Replace(row, "*")).Order(StringComparer.Ordinal);

    [GeneratedRegex(@"[0-9a-fA-F-]{32,36}|(?<=^Loans.*)\d{4}-\d\d-\d\d [\d:]{8}$")]
    private static partial Regex Generated();
}
