using Microsoft.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>The model of the <see cref="MeterProgram"/>.</summary>
internal sealed class MeterContext(DbContextOptions<MeterContext> options) : DbContext(options)
{
    public DbSet<Meter> Meters => Set<Meter>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Meter>().OwnsOne(m => m.Reading).ToJson();

    internal sealed class Meter
    {
        public required string Id { get; init; }

        public Reading Reading { get; init; } = new();
    }

    internal sealed class Reading
    {
        public string Unit { get; set; } = "kWh";

        public double Value { get; set; }
    }
}
