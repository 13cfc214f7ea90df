using Microsoft.EntityFrameworkCore;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

[Collection(VirtualTime.Name)]
public sealed class TriggerSpec
{
    [Fact]
    public async Task A_trigger_must_see_its_own_changes_on_all_members_in_a_migration_a_save_and_an_operators_change()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "a", posts: 1);

        // A commit that changes the schema carries no rows, so each member has to run the trigger itself.
        await blogs.UseAsync(1, db => db.Database.ExecuteSqlRawAsync("""
            CREATE TABLE stock (k, n);
            CREATE TRIGGER counts AFTER UPDATE ON Posts BEGIN
                UPDATE stock SET n = n + 1 WHERE k = new.Text; INSERT INTO stock SELECT new.Text, 1 WHERE changes() = 0;
            END;
            UPDATE Posts SET Text = 'a'; UPDATE Posts SET Text = 'b'
            """));
        await blogs.UseAsync(2, async db =>
        {
            (await db.Posts.SingleAsync()).Text = "a";
            return await db.SaveChangesAsync();
        });
        await blogs.ToolAsync(3, "sql", "--stream", Blogs.Name, "UPDATE Posts SET Text = 'a'", "--confirm", "change 2 rows in blogs");

        await using BlogContext reader = blogs.On(3);
        Assert.Equal(["a:3", "b:1"], await reader.Database.SqlQueryRaw<string>("SELECT k || ':' || n FROM stock").ToListAsync());
        await blogs.AssertEqualStatesAsync();
    }
}
