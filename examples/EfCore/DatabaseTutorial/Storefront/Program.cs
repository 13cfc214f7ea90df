using Microsoft.AspNetCore.Identity;
using Microsoft.EntityFrameworkCore;
#if (!sqlite)
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
#endif
using Storefront;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
#if (sqlite)
builder.Services.AddDbContext<ShopDb>(options => options.UseSqlite("Data Source=shop.db"));
builder.Services.AddHostedService<Shipping>();
#else
builder.Services.AddRaftDatabase("shop");
builder.Services.AddDbContext<ShopDb>(options => options.UseRaft("shop"));
builder.Services.AddRaftHostedService<Shipping>("shop");
#endif
builder.Services.AddIdentity<IdentityUser, IdentityRole>().AddEntityFrameworkStores<ShopDb>();
builder.Services.ConfigureApplicationCookie(cookie => cookie.LoginPath = "/Account");
builder.Services.AddRazorPages();

WebApplication app = builder.Build();
using (IServiceScope scope = app.Services.CreateScope())
{
    ShopDb db = scope.ServiceProvider.GetRequiredService<ShopDb>();
    await db.Database.MigrateAsync();
    if (!await db.Products.AnyAsync())
    {
        db.Products.AddRange(new Product { Name = "Hammer", Stock = 3 }, new Product { Name = "Nails", Stock = 10_000 });
        await db.SaveChangesAsync();
    }
}

#if (!sqlite)
app.UseRaftProblemDetails();
app.MapRaftHealthChecks("/health");
#endif
app.UseAuthentication();
app.UseAuthorization();
app.MapRazorPages();
app.Run();
