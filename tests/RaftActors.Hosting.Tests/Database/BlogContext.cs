using Microsoft.EntityFrameworkCore;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>An ordinary context, written without a thought of replication.</summary>
public sealed class BlogContext(DbContextOptions<BlogContext> options) : DbContext(options)
{
    public DbSet<Blog> Blogs => Set<Blog>();

    public DbSet<Post> Posts => Set<Post>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Blog>(blog =>
        {
            blog.HasIndex(b => b.Name).IsUnique();
            blog.Property(b => b.Stamp).IsConcurrencyToken();
            blog.Property(b => b.CreatedAt).HasDefaultValueSql("strftime('%Y-%m-%d %H:%M:%f')");
            blog.Property(b => b.Luck).HasDefaultValueSql("random()");
        });
        modelBuilder.Entity<Video>().ToTable("Videos");
    }
}

public sealed class Blog
{
    public int Id { get; set; }

    public string Name { get; set; } = "";

    public Guid Stamp { get; set; } = Guid.NewGuid();

    public DateTime CreatedAt { get; set; }

    public long Luck { get; set; }

    public int Visits { get; set; }

    public List<Post> Posts { get; } = [];
}

public class Post
{
    public int Id { get; set; }

    public int BlogId { get; set; }

    public string Text { get; set; } = "";
}

/// <summary>Its row in a second table needs the key of the first.</summary>
public sealed class Video : Post
{
    public int Seconds { get; set; }
}
