using Microsoft.EntityFrameworkCore;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>An ordinary context on a replicated database. Each write adds one <see cref="Transfer"/> with its number.</summary>
internal sealed class Bank(DbContextOptions<Bank> options, Build build) : DbContext(options)
{
    public const string Name = "bank";

    /// <summary>The first migration opens the accounts from 1 to this, each with a balance of 0.</summary>
    public const int AccountCount = 4;

    public Build Build => build;

    public DbSet<Account> Accounts => Set<Account>();

    public DbSet<Transfer> Transfers => Set<Transfer>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Account>().Property(account => account.Balance).IsConcurrencyToken();
        modelBuilder.Entity<Transfer>().Property(transfer => transfer.Receipt).ValueGeneratedOnAdd();
        modelBuilder.Entity<Posting>().ToTable("Postings");
    }

    internal sealed class Account
    {
        public int Id { get; set; }

        public long Balance { get; set; }

        /// <summary>When it is set, a trigger adds a transfer with that number and no postings.</summary>
        public long Notice { get; set; }
    }

    internal sealed class Transfer
    {
        /// <summary>Generated, and so its place in the list.</summary>
        public int Id { get; set; }

        public long Number { get; set; }

        public long Amount { get; set; }

        /// <summary>The database generates it from the time and a random number.</summary>
        public string? Receipt { get; set; }

        public List<Posting> Postings { get; } = [];
    }

    internal sealed class Posting
    {
        public int Id { get; set; }

        public required Account Account { get; set; }

        public long Amount { get; set; }

        /// <summary>The balance that its writer has read.</summary>
        public long Before { get; set; }
    }
}
