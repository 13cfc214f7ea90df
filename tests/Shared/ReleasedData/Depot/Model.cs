using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

public class Account
{
    public int Id { get; set; }
    public string Name { get; set; } = "";
    public long Balance { get; set; }
    public long Version { get; set; }
}

public class Crate
{
    public int Id { get; set; }
    public int AccountId { get; set; }
    public string Label { get; set; } = "";
    public byte[]? Content { get; set; }
}

public class Db(DbContextOptions<Db> options) : DbContext(options)
{
    public DbSet<Account> Accounts => Set<Account>();
    public DbSet<Crate> Crates => Set<Crate>();

    protected override void OnModelCreating(ModelBuilder model) => model.Entity<Account>().Property(a => a.Version).IsConcurrencyToken();
}

[DbContext(typeof(Db)), Migration("20270109000000_First")]
public class First : Migration
{
    protected override void Up(MigrationBuilder migration) => migration.Sql("""
        CREATE TABLE Accounts (Id INTEGER PRIMARY KEY AUTOINCREMENT, Name TEXT NOT NULL, Balance INTEGER NOT NULL, Version INTEGER NOT NULL);
        CREATE TABLE Crates (Id INTEGER PRIMARY KEY AUTOINCREMENT, Label TEXT NOT NULL UNIQUE, Content BLOB,
            AccountId INTEGER NOT NULL REFERENCES Accounts (Id) DEFERRABLE INITIALLY DEFERRED);
        """);
}
