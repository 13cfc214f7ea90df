using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>Three builds of an application: the first, one whose migration drops a column by mistake, and its correction.</summary>
internal abstract class ShopContext(DbContextOptions options) : DbContext(options)
{
    private const string CreateId = "20270101000001_Create";

    public DbSet<Order> Orders => Set<Order>();

    public static DbContextOptions OptionsOf(IServiceProvider services, string database) => new DbContextOptionsBuilder()
        .UseApplicationServiceProvider(services).ConfigureWarnings(w => w.Ignore(RelationalEventId.PendingModelChangesWarning))
        .UseRaft(database).Options;

    internal sealed class Order
    {
        public int Id { get; set; }

        public required string Customer { get; set; }
    }

    internal sealed class First(DbContextOptions options) : ShopContext(options);

    internal sealed class Wrong(DbContextOptions options) : ShopContext(options);

    internal sealed class Corrected(DbContextOptions options) : ShopContext(options);

    private abstract class Create : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.Sql("CREATE TABLE Orders (Id INTEGER PRIMARY KEY, Customer TEXT NOT NULL, Note TEXT)");
    }

    [DbContext(typeof(First))]
    [Migration(CreateId)]
    private sealed class CreateFirst : Create;

    [DbContext(typeof(Wrong))]
    [Migration(CreateId)]
    private sealed class CreateWrong : Create;

    [DbContext(typeof(Corrected))]
    [Migration(CreateId)]
    private sealed class CreateCorrected : Create;

    [DbContext(typeof(Wrong))]
    [Migration("20270102000001_DropNote")]
    private sealed class DropNote : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("ALTER TABLE Orders DROP COLUMN Note");
    }

    [DbContext(typeof(Corrected))]
    [Migration("20270103000001_AddTotal")]
    private sealed class AddTotal : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("ALTER TABLE Orders ADD Total DEFAULT 7");
    }
}
