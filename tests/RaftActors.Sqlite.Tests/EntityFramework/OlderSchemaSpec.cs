using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Models;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>Further changes of a model than the generated migrations have, each on the schema before it.</summary>
[Trait("Tier", "Extended")]
public sealed class OlderSchemaSpec
{
    [Theory]
    [InlineData(typeof(Added))]
    [InlineData(typeof(WithRenamedJson))]
    public void Additions_and_renames_must_leave_the_rows_that_the_older_model_writes(Type next)
    {
        using SqliteConnection expected = new("Data Source=:memory:"), actual = new("Data Source=:memory:");
        Array.ForEach([expected, actual], connection => connection.Open());
        using Before plain = new(Options(expected, null)), creating = new(Options(actual, null));
        Array.ForEach([plain, creating], context => context.Database.EnsureCreated());
        OlderSchema schema = SchemaOf(plain, next);
        using DbContext reduced = Create(next, Options(actual, schema));

        foreach (DbContext context in (DbContext[])[plain, reduced])
        {
            context.Add(new Ship { Name = "a", Hull = new() { Length = 1, Color = "red" }, Crew = { new() }, Spares = [new()] });
            context.SaveChanges();
            context.ChangeTracker.Clear();
            context.Set<Ship>().Single().Hull.Length++;
            context.SaveChanges();
        }

        Assert.Null(schema.WhyUnfit(older => Create(next, Options(actual, older))));
        Assert.Equal(Dump.Of(expected), Dump.Of(actual));
    }

    [Theory]
    [InlineData(typeof(Retyped), "Ship.Tons is stored as Int64 in INTEGER only there")]
    [InlineData(typeof(WithoutJsonProperty), "no longer has Ship.Hull.Length")]
    [InlineData(typeof(Rekeyed), "Ship.Code")]
    [InlineData(typeof(Positional), "Keep a constructor without the new properties")]
    public void Other_changes_must_be_named(Type context, string reason)
    {
        using SqliteConnection connection = new("Data Source=:memory:");
        using Before before = new(Options(connection, null));

        string? why = SchemaOf(before, context).WhyUnfit(older => Create(context, Options(connection, older)));

        Assert.Contains(reason, why);
    }

    private static OlderSchema SchemaOf(DbContext before, Type next)
    {
        using DbContext latest = Create(next, Options((SqliteConnection)before.Database.GetDbConnection(), null));
        IModel from = before.GetService<IDesignTimeModel>().Model, to = latest.GetService<IDesignTimeModel>().Model;
        return new(1, from, to, Builds.Differences(from, to));
    }

    private static DbContext Create(Type context, DbContextOptions options) => (DbContext)Activator.CreateInstance(context, options)!;

    private static DbContextOptions Options(SqliteConnection connection, OlderSchema? schema) =>
        new DbContextOptionsBuilder().UseSqlite().Options.WithExtension(new StateExtension(connection, Guid.NewGuid, schema));

    private class Before(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Ship>()
            .Ignore(s => s.Port).Ignore(s => s.Crew).Ignore(s => s.Spares).Ignore(s => s.Manifest).Ignore(s => s.Day)
            .ComplexProperty(s => s.Hull, hull => hull.Ignore(h => h.Color).ToJson());
    }

    private sealed class Added(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Ship>(ship =>
            {
                ship.Property(s => s.Tons).HasDefaultValue(5);
                ship.Property(s => s.Day).HasConversion<string>().IsConcurrencyToken();
                ship.HasAlternateKey(s => new { s.Name, s.Day });
                ship.HasQueryFilter("open", s => s.Day != DayOfWeek.Monday);
                ship.HasOne(s => s.Port).WithMany(p => p.Ships).IsRequired();
                ship.Navigation(s => s.Port).AutoInclude();
                ship.OwnsMany(s => s.Crew);
                ship.OwnsOne(s => s.Manifest).ToJson();
                ship.ComplexProperty(s => s.Hull).ToJson();
                ship.ComplexCollection(s => s.Spares).ToJson();
            });
            modelBuilder.Entity<Port>().HasData(new Port { Id = 1 });
            modelBuilder.Entity<Cargo>().UseTpcMappingStrategy();
            modelBuilder.Entity<Crate>();
        }
    }

    private sealed class WithRenamedJson(DbContextOptions options) : Before(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<Ship>().ComplexProperty(s => s.Hull).ToJson("Body");
        }
    }

    private sealed class Retyped(DbContextOptions options) : Before(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<Ship>().Property(s => s.Tons).HasConversion<string>();
        }
    }

    private sealed class WithoutJsonProperty(DbContextOptions options) : Before(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<Ship>().ComplexProperty(s => s.Hull).Ignore(h => h.Length);
        }
    }

    private sealed class Rekeyed(DbContextOptions options) : Before(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<Ship>().Property<Guid>("Code");
            modelBuilder.Entity<Ship>().HasKey("Code");
        }
    }

    private sealed class Positional(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Vessel>().ToTable("Ship");
    }

    private sealed record Vessel(int Id, string Name, int Tons, double Draft);

    private abstract class Cargo
    {
        public Guid Id { get; set; }
    }

    private sealed class Crate : Cargo;

    private sealed class Ship
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public int Tons { get; set; }

        public DayOfWeek Day { get; set; }

        public Hull Hull { get; set; } = new();

        public Port? Port { get; set; }

        public Manifest? Manifest { get; set; }

        public List<Sailor> Crew { get; } = [];

        public List<Hull> Spares { get; set; } = [];
    }

    private sealed class Hull
    {
        public int Width { get; set; }

        public int Length { get; set; }

        public string? Color { get; set; }
    }

    private sealed class Port
    {
        public int Id { get; set; }

        public List<Ship> Ships { get; } = [];
    }

    private sealed class Manifest
    {
        public int Items { get; set; }
    }

    private sealed class Sailor
    {
        public int Age { get; set; }
    }
}
