using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.StartUp;

/// <summary>A context that can be created with <c>new</c>, and then chooses its database itself.</summary>
internal sealed class Diary : DbContext
{
    public const string Name = "diary";

    public Diary()
    {
    }

    public Diary(DbContextOptions<Diary> options)
        : base(options)
    {
    }

    /// <summary>Adds a line through a context that has no services.</summary>
    public static void WriteWithNew(string text)
    {
        using Diary diary = new();
        diary.Write(text);
    }

    public void Write(string text)
    {
        Database.EnsureCreated();
        Add(new Line { Text = text });
        SaveChanges();
    }

    public string[] Read() => [.. Set<Line>().OrderBy(line => line.Id).Select(line => line.Text)];

    protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder)
    {
        if (!optionsBuilder.IsConfigured)
        {
            optionsBuilder.UseRaft(Name);
        }
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Line>();

    private sealed class Line
    {
        public int Id { get; set; }

        public required string Text { get; set; }
    }
}
