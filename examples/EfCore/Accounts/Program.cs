using Accounts;
using Akka.Hosting;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Identity;
using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);

// These two calls replace AddDbContext with UseSqlite.
builder.Services.AddAkka("accounts", akka => akka
    .WithRaft(builder.Configuration.GetSection("Raft"))
    .WithRaftStream<RaftDatabase>("accounts"));
builder.Services.AddDbContext<AccountsDb>(options => options.UseRaft("accounts"));

builder.Services.AddIdentityApiEndpoints<IdentityUser>().AddEntityFrameworkStores<AccountsDb>();
builder.Services.AddDataProtection().SetApplicationName("accounts").PersistKeysToDbContext<AccountsDb>();
builder.Services.AddAuthorization().AddHealthChecks();

WebApplication app = builder.Build();
using (IServiceScope scope = app.Services.CreateScope())
{
    await scope.ServiceProvider.GetRequiredService<AccountsDb>().Database.MigrateAsync();
}

app.UseRaftProblemDetails();
app.UseAuthentication();
app.UseAuthorization();
app.MapIdentityApi<IdentityUser>();
app.MapNotes();
app.MapRaftHealthChecks("/health");
app.Run();
