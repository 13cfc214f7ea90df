using Microsoft.EntityFrameworkCore;

namespace MixedDatabase;

public sealed class CountsDb(DbContextOptions<CountsDb> options) : DbContext(options)
{
    public DbSet<Note> Notes => Set<Note>();

    public DbSet<Counter> Counters => Set<Counter>();

    protected override void OnModelCreating(ModelBuilder model)
    {
        // Members of both releases have to compute the same values.
        model.Entity<Note>().Property(note => note.Stamp).HasDefaultValueSql("CURRENT_TIMESTAMP || ' ' || random()");
        model.Entity<Counter>().HasData(new Counter { Id = "update" }, new Counter { Id = "transaction" });
    }

    public sealed class Note
    {
        public int Id { get; set; }

        public required string Kind { get; set; }

        public string? Stamp { get; set; }
    }

    public sealed class Counter
    {
        public required string Id { get; set; }

        public int Value { get; set; }
    }
}
