using Microsoft.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>The first model of an application with tenants. It ignores the properties that later ones add.</summary>
internal class Notebook(DbContextOptions options) : DbContext(options)
{
    public string Tenant { get; set; } = "a";

    public bool SeesAll { get; set; }

    public DbSet<Note> Notes => Set<Note>();

    public DbSet<Binder> Binders => Set<Binder>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Note>()
        .Ignore(n => n.IsDeleted).Ignore(n => n.DeletedAt).Ignore(n => n.SharedWith).Ignore(n => n.Original)
        .HasQueryFilter(n => n.Tenant == Tenant);

    internal interface IDeletable
    {
        bool IsDeleted { get; }
    }

    internal class Note : IDeletable
    {
        public int Id { get; set; }

        public string Tenant { get; set; } = "";

        public string? Text { get; set; }

        public bool IsPinned { get; set; }

        public DayOfWeek Day { get; set; }

        public Binder? Binder { get; set; }

        public bool IsDeleted { get; set; }

        public DateTime? DeletedAt { get; set; }

        public string? SharedWith { get; set; }

        public Note? Original { get; set; }
    }

    internal sealed class Binder
    {
        public int Id { get; set; }

        public List<Note> Notes { get; } = [];
    }
}
