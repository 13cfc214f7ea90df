using Microsoft.AspNetCore.Builder;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>A replicated context together with the rest of the product.</summary>
[Collection(VirtualTime.Name)]
public sealed class OperationsSpec
{
    [Fact]
    public async Task A_plain_file_must_found_the_database_and_an_export_must_be_a_plain_file_again()
    {
        using TemporaryFolder folder = new();
        string file = folder.File("in.db");
        await using (BlogContext plain = Open(file))
        {
            await plain.Database.EnsureCreatedAsync();
            plain.Add(new Blog { Name = "imported", Posts = { new() } });
            await plain.SaveChangesAsync();
        }

        await using Blogs blogs = await new Blogs { Stream = Import }.StartAsync();
        Assert.True(blogs.Hosts.HasLogged("tables, as version 2"));
        await using BlogContext db = blogs.On(2);
        await db.Database.BeginTransactionAsync();
        db.Add(new Blog { Name = "added" });
        await db.SaveChangesAsync();
        await db.Database.CommitTransactionAsync();
        Assert.Matches("added", await blogs.ToolAsync(3, "sql", "--stream", Blogs.Name, "SELECT Name FROM Blogs"));
        await blogs.ToolAsync(1, "sqlite", "export", "--stream", Blogs.Name, "--out", folder.File("out.db"));

        await using BlogContext exported = Open(folder.File("out.db"));
        Assert.Equal(["imported", "added"], await exported.Blogs.OrderBy(b => b.Id).Select(b => b.Name).ToListAsync());
        Assert.Equal(1, await exported.Posts.CountAsync());

        void Import(RaftStreamOptions stream)
        {
            stream.ImportFrom(file, version: 1);
        }
    }

    [Fact]
    public async Task A_purge_must_remove_a_deleted_row_from_every_file_while_contexts_stay_in_use()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "a secret to be erased", posts: 2);
        await Task.WhenAll(blogs.Hosts.Founders.Select(blogs.NamesAsync));
        await blogs.UseAsync(2, db => db.Blogs.ExecuteDeleteAsync());
        await blogs.AddAsync(3, "kept");

        await blogs.ToolAsync(1, "purge", "--confirm", "purge deleted data");

        Assert.Equal(["kept", "kept", "kept"], await Task.WhenAll(blogs.Hosts.Founders.Select(blogs.NamesAsync)));
        await blogs.Hosts.StopAllAsync();
        Assert.Equal(3, ByteSearch.FilesWith(blogs.Hosts.Folder.Path, "kept").Length);
        Assert.Empty(ByteSearch.FilesWith(blogs.Hosts.Folder.Path, "a secret to be erased"));
    }

    [Fact]
    public async Task A_restore_to_a_moment_within_a_transaction_must_have_none_of_it_and_take_writes()
    {
        using TemporaryFolder backups = new();
        await using Blogs blogs = await new Blogs { Services = host => host.Configuration["Raft:BackupPath"] = backups.Path }.StartAsync();
        await Blogs.WaitAsync(30);
        await blogs.AddAsync(1, "before");
        await using BlogContext db = blogs.On(2);
        await db.Database.BeginTransactionAsync();
        await db.Blogs.ExecuteDeleteAsync();
        await Blogs.WaitAsync(3);
        string moment = Backup.BackedUpBank.Text(blogs.Hosts.System(1).Scheduler.Now);
        await Blogs.WaitAsync(1);
        await db.Database.CommitTransactionAsync();
        await blogs.Hosts.StopAllAsync();

        foreach (int node in blogs.Hosts.Founders)
        {
            blogs.Hosts.LoseDisk(node);
            Backup.BackedUpBank.Expect(await blogs.Hosts.RestoreAsync(node, "--from", backups.Path, "--until", moment), 0);
        }

        await blogs.StartAsync();
        await blogs.AddAsync(3, "after");
        Assert.Equal("before after", await blogs.NamesAsync(1));
    }

    [Fact]
    public async Task A_tenant_of_a_catalog_must_be_a_database_on_the_nodes_that_hold_it()
    {
        await using Blogs blogs =
            await new Blogs { Services = host => host.Services.AddRaftCatalog<RaftDatabase, byte[]>("tenants") }.StartAsync();
        await using BlogContext first = await TenantAsync(1, "acme"), second = await TenantAsync(2, "acme");
        await using BlogContext other = await TenantAsync(2, "other");

        first.Add(new Blog { Name = "of acme" });
        await first.SaveChangesAsync();

        Assert.Equal((1, 0), (await second.Blogs.CountAsync(), await other.Blogs.CountAsync()));

        async Task<BlogContext> TenantAsync(int node, string name)
        {
            CatalogStream<byte[]> tenant = await blogs.Hosts[node].GetRequiredService<RaftCatalog<byte[]>>().CreateAsync(name);
            await Poll.UntilAsync(() => tenant.Local is not null);
            DbContextOptionsBuilder<BlogContext> options = new();
            options.UseRaft(tenant.Local!.Stream, blogs.Hosts.System(node));
            BlogContext db = new(options.Options);
            await db.Database.EnsureCreatedAsync();
            return db;
        }
    }

    [Fact]
    public async Task Problem_details_must_say_whether_a_failed_save_was_applied()
    {
        await using Blogs blogs = await new Blogs(app =>
        {
            app.UseRaftProblemDetails();
            app.MapPost("/{size}/{copies}", (int size, int copies, BlogContext db) =>
            {
                string text = new('a', size);
                db.AddRange(Enumerable.Range(0, copies).Select(_ => new Blog { Name = text }));
                return db.SaveChangesAsync();
            });
        }).StartAsync();
        int node = (await blogs.LeaderAsync() % 3) + 1;

        Assert.Matches("^413 .*not-applied", await PostAsync(1 << 20, copies: 513));
        Assert.Equal("200 1", await PostAsync(1));
        Machine[] others = [.. blogs.Hosts.Founders.Except([node]).Select(blogs.Hosts.MachineOf)];
        Array.ForEach(others, other => other.CutOffFrom.Add(blogs.Hosts.MachineOf(node)));
        Assert.Matches("^503 .*outcome-unknown.*only if that is harmless[.]", await PostAsync(2));

        async Task<string> PostAsync(int size, int copies = 1)
        {
            // A save ignores the key, so the response must not invite a repetition.
            using HttpRequestMessage request = new(HttpMethod.Post, $"/{size}/{copies}") { Headers = { { "Idempotency-Key", "key" } } };
            using HttpResponseMessage response = await blogs.Hosts.Http(node).SendAsync(request);
            Assert.Null(response.Headers.RetryAfter);
            return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
        }
    }

    [Theory]
    [InlineData("missing", "WithRaftStream<RaftDatabase>(\"missing\")")]
    [InlineData("account", "is no database")]
    [InlineData(null, "needs the application's services")]
    public async Task A_context_without_its_stream_must_say_what_to_add(string? name, string remedy)
    {
        await using VirtualHosts hosts =
            new(1, null, akka => akka.WithRaftStream<Account>("account")) { Timeouts = HostCluster.ProductDefaults };
        await hosts.StartAsync(1);
        await using BlogContext db = new(new DbContextOptionsBuilder<BlogContext>()
            .UseRaft(name ?? "any").UseApplicationServiceProvider(name is null ? null : hosts[1]).Options);

        InvalidOperationException mistake = await Assert.ThrowsAsync<InvalidOperationException>(() => db.Blogs.ExecuteDeleteAsync());

        Assert.Contains(remedy, mistake.Message, StringComparison.Ordinal);
    }

    private static BlogContext Open(string file) =>
        new(new DbContextOptionsBuilder<BlogContext>().UseSqlite($"Data Source={file};Pooling=false").Options);
}
