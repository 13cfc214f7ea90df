using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ValueGeneration;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>A context with every kind of key and relationship.</summary>
internal sealed class Library(DbContextOptions options) : DbContext(options)
{
    public DbSet<Author> Authors => Set<Author>();

    public DbSet<Book> Books => Set<Book>();

    public DbSet<Genre> Genres => Set<Genre>();

    public DbSet<Loan> Loans => Set<Loan>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Author>(author =>
        {
            author.HasIndex(a => a.Name).IsUnique();
            author.Property(a => a.Revision).IsConcurrencyToken();
            author.Property<Guid>("Shadow").ValueGeneratedOnAdd();
            author.HasAlternateKey("Shadow");
            author.OwnsMany(a => a.Prizes, prize => prize.HasKey(p => p.Id));
            author.OwnsOne(a => a.Home).ToJson();
        });
        modelBuilder.Entity<Book>(book =>
        {
            book.HasMany(b => b.Genres).WithMany();
            book.Property(b => b.Price).UseCollation("EF_DECIMAL");
            book.HasIndex(b => b.Price);
            book.ToTable(table => table.HasCheckConstraint("price", "ef_compare(Price, '0') >= 0"));
        });
        modelBuilder.Entity<Genre>().Property(g => g.Id).ValueGeneratedOnAdd();
        modelBuilder.Entity<Genre>().HasData(new Genre { Id = "crime" }, new Genre { Id = "poetry" });
        modelBuilder.Entity<Loan>(loan =>
        {
            loan.Property(l => l.Id).HasDefaultValueSql("lower(hex(randomblob(16)))");
            loan.Property(l => l.Receipt).ValueGeneratedOnAdd();
            loan.HasAlternateKey(l => l.Receipt);
            loan.Property(l => l.Ticket).HasValueGenerator<SequentialGuidValueGenerator>();
            loan.Property(l => l.Reader).HasConversion(id => id.Value, value => new ReaderId(value)).ValueGeneratedOnAdd();
            loan.HasAlternateKey(l => l.Reader);
            loan.Property(l => l.Since).HasDefaultValueSql("CURRENT_TIMESTAMP");
        });
    }
}

internal sealed class Author
{
    public Guid Id { get; set; }

    public required string Name { get; set; }

    public int Revision { get; set; }

    public Home? Home { get; set; }

    public List<Prize> Prizes { get; } = [];

    public HashSet<Book> Books { get; } = [];
}

internal sealed class Home
{
    public string City { get; set; } = "";

    public bool IsRented { get; set; }
}

internal sealed class Prize
{
    public Guid Id { get; set; }

    public int Year { get; set; }
}

internal sealed class Book
{
    public int Id { get; set; }

    public Guid AuthorId { get; set; }

    public required string Title { get; set; }

    public decimal Price { get; set; }

    public decimal? Discount { get; set; }

    public DateTime Printed { get; set; }

    public DateTimeOffset Listed { get; set; }

    public TimeSpan Length { get; set; }

    public DayOfWeek Day { get; set; }

    public List<int> Editions { get; set; } = [];

    public HashSet<Genre> Genres { get; } = [];
}

internal sealed class Genre
{
    public string Id { get; set; } = null!;
}

internal readonly record struct ReaderId(Guid Value);

internal sealed class Loan
{
    public string Id { get; set; } = null!;

    public byte[] Receipt { get; set; } = null!;

    public Guid Ticket { get; set; }

    public ReaderId Reader { get; set; }

    public DateTime Since { get; set; }
}
