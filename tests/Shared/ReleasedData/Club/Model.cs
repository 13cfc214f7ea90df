using Akka.Actor;
using Akka.Persistence;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Club;

public sealed class Member
{
    public int Id { get; set; }
    public required string Name { get; set; }
    public string? Phone { get; set; }
    public decimal Credit { get; set; }
    public DateTime Joined { get; set; }
    public List<Card> Cards { get; set; } = [];
}

public sealed class Card
{
    public int Id { get; set; }
    public int MemberId { get; set; }
    public Guid Code { get; set; } = Guid.NewGuid();
    public long Pin { get; set; }
}

public sealed class Visit
{
    public long Id { get; set; }
    public byte[] Photo { get; set; } = [];
}

public sealed class ClubDb(DbContextOptions<ClubDb> options) : DbContext(options)
{
    public DbSet<Member> Members => Set<Member>();
    public DbSet<Visit> Visits => Set<Visit>();

    // A replay has to give the same time and random numbers.
    protected override void OnModelCreating(ModelBuilder model)
    {
        model.Entity<Member>().Property(m => m.Joined).HasDefaultValueSql("CURRENT_TIMESTAMP");
        model.Entity<Card>().Property(c => c.Pin).HasDefaultValueSql("abs(random() % 10000)");
    }
}

[DbContext(typeof(ClubDb)), Migration("20270101000000_First")]
public sealed class First : Migration
{
    protected override void Up(MigrationBuilder m)
    {
        m.CreateTable("Members", t => new
        {
            Id = t.Column<int>("INTEGER").Annotation("Sqlite:Autoincrement", true), Name = t.Column<string>("TEXT"), Phone = t.Column<string>("TEXT", nullable: true),
            Credit = t.Column<decimal>("TEXT"), Joined = t.Column<DateTime>("TEXT", defaultValueSql: "CURRENT_TIMESTAMP"),
        }, constraints: t => t.PrimaryKey("PK_Members", x => x.Id));
        m.CreateTable("Card", t => new
        {
            Id = t.Column<int>("INTEGER").Annotation("Sqlite:Autoincrement", true), MemberId = t.Column<int>("INTEGER"), Code = t.Column<Guid>("TEXT"),
            Pin = t.Column<long>("INTEGER", defaultValueSql: "abs(random() % 10000)"),
        }, constraints: t => { t.PrimaryKey("PK_Card", x => x.Id); t.ForeignKey("FK_Card", x => x.MemberId, "Members", "Id", onDelete: ReferentialAction.Cascade); });
        m.CreateTable("Visits", t => new { Id = t.Column<long>("INTEGER"), Photo = t.Column<byte[]>("BLOB") }, constraints: t => t.PrimaryKey("PK_Visits", x => x.Id));
        m.CreateIndex("IX_Members_Name", "Members", "Name", unique: true);
    }
}

public sealed class NextDb(DbContextOptions<NextDb> options) : DbContext(options);

[DbContext(typeof(NextDb)), Migration("20270102000000_RetypePhone")]
public sealed class RetypePhone : Migration
{
    protected override void Up(MigrationBuilder m)
    {
        m.Sql("ALTER TABLE Members DROP COLUMN Phone");
        m.AddColumn<string>("Phone", "Members", "TEXT", nullable: true);
    }
}

public sealed record Order(string Name, long Id);
public sealed record Ordered(long Id);
public sealed record Total(long Count, long Sum);

public sealed class Tab : ReceivePersistentActor
{
    private Total _total = new(0, 0);

    public Tab(string name)
    {
        PersistenceId = $"tab-{name}";
        Recover<SnapshotOffer>(offer => _total = (Total)offer.Snapshot);
        Recover<Ordered>(Add);
        Command<Order>(order => order.Id == 0, _ => Sender.Tell(_total));
        Command<Order>(order => Persist(new Ordered(order.Id), ordered =>
        {
            Add(ordered);
            if (_total.Count % 10 == 0) SaveSnapshot(_total);
            Sender.Tell(_total);
        }));
        Command<SaveSnapshotSuccess>(_ => { });
    }

    public override string PersistenceId { get; }

    private void Add(Ordered ordered) => _total = new(_total.Count + 1, _total.Sum + ordered.Id);
}
