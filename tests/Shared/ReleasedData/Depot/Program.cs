// A depot on AddRaftDatabase. Its start-up code seeds eight accounts, once for all nodes.
using System.Data.Common;
using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaftDatabase("depot");
builder.Services.AddDbContext<Db>(options => options.UseRaft("depot"));
builder.Services.AddDataProtection();
Configure(builder);

var app = builder.Build();
using (var scope = app.Services.CreateScope())
{
    Db db = scope.ServiceProvider.GetRequiredService<Db>();
    await db.Database.MigrateAsync();
    bool isEmpty = !await db.Accounts.AnyAsync();
    BeforeSeed(app, db, isEmpty);
    if (isEmpty)
    {
        db.AddRange(Enumerable.Range(1, 8).Select(i => new Account { Name = $"seed {i}", Balance = 100 }));
        await db.SaveChangesAsync();
    }
}

app.UseRaftProblemDetails();
app.MapRaftHealthChecks("/health");
app.MapGet("/accounts", (Db db) => db.Accounts.OrderBy(a => a.Id).ToListAsync());
app.MapGet("/crates", async (Db db) => (await db.Crates.OrderBy(c => c.Id).ToListAsync())
    .Select(c => new { c.Id, c.AccountId, c.Label, c.Content?.Length, Sha256 = Convert.ToHexString(SHA256.HashData(c.Content ?? [])) }));
app.MapGet("/protect", (string text, IDataProtectionProvider keys) => keys.CreateProtector("depot").Protect(text));
app.MapGet("/unprotect", (string token, IDataProtectionProvider keys) => new { Text = keys.CreateProtector("depot").Unprotect(token) });
app.MapPost("/transfer", async (int from, int to, long amount, Db db) =>
{
    await using var transaction = await db.Database.BeginTransactionAsync();
    foreach (var (id, change) in new[] { (from, -amount), (to, amount) })
    {
        Account account = await db.Accounts.SingleAsync(a => a.Id == id);
        account.Balance += change;
        account.Version++;
        await db.SaveChangesAsync();
    }

    await transaction.CommitAsync();
});

// One save of `count` crates. Their content is a repeated line, or noise.
app.MapPost("/crates", async (string label, int account, Db db, int bytes = 0, int count = 1, bool noise = false) =>
{
    Crate[] crates = [.. Enumerable.Range(0, count).Select(i => new Crate { Label = $"{label}-{i}", AccountId = account, Content = Fill($"{label} {i};", bytes, noise) })];
    db.AddRange(crates);
    await db.SaveChangesAsync();
    return crates[0].Id;
});

// Commands on one connection, each with its rows or its failure. "wait N" pauses for N milliseconds.
app.MapPost("/sql", async (string[] script, Db db) =>
{
    await db.Database.OpenConnectionAsync();
    List<object> answers = [];
    foreach (string sql in script)
    {
        try
        {
            List<object> rows = [];
            if (sql.StartsWith("wait ")) await Task.Delay(int.Parse(sql[5..]));
            else
            {
                using DbCommand command = db.Database.GetDbConnection().CreateCommand();
                command.CommandText = sql;
                using DbDataReader reader = await command.ExecuteReaderAsync();
                do
                    while (reader.Read()) rows.Add(Enumerable.Range(0, reader.FieldCount).Select(i => reader.IsDBNull(i) ? null : reader.GetValue(i)).ToArray());
                while (reader.NextResult());
            }

            answers.Add(rows);
        }
        catch (Exception e) { answers.Add($"FAILED {e.GetType().Name}: {e.GetBaseException().Message}"); }
    }

    return answers;
});
Map(app);
app.Run();

// The hooks are for a test that builds this source with a file of its own.
partial class Program
{
    static partial void Configure(WebApplicationBuilder builder);
    static partial void BeforeSeed(WebApplication app, Db db, bool isEmpty);
    static partial void Map(WebApplication app);

    public static byte[] Fill(string line, int bytes, bool noise)
    {
        byte[] content = new byte[bytes];
        if (noise) Random.Shared.NextBytes(content);
        else for (int i = 0; i < bytes; i++) content[i] = (byte)line[i % line.Length];
        return content;
    }
}
