using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Internal;

#pragma warning disable EF1001 // All builds are in one assembly, in which EF Core would find the migrations of all.

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>
/// The migrations of a <see cref="Bank"/>'s build. A higher version and new types each bring one more, which fails if it runs twice.
/// There is no snapshot of the model, so each <c>MigrateAsync</c> takes the write lock, as it does in an application with seeding.
/// </summary>
internal sealed class BankMigrations(
    ICurrentDbContext current, IDbContextOptions options, IMigrationsIdGenerator ids, IDiagnosticsLogger<DbLoggerCategory.Migrations> log)
    : MigrationsAssembly(current, options, ids, log)
{
    public const string Memos = "CREATE TABLE Memos (Number INTEGER, Line INTEGER, Value, PRIMARY KEY (Number, Line))";

    private readonly Build _build = ((Bank)current.Context).Build;

    public override IReadOnlyDictionary<string, TypeInfo> Migrations =>
        base.Migrations.Take(1 + _build.Version + (_build.HasNewTypes ? 1 : 0)).ToDictionary();

    [DbContext(typeof(Bank))]
    [Migration("1_Create")]
    private sealed class Create : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql($"""
            CREATE TABLE Accounts (Id INTEGER PRIMARY KEY, Balance INTEGER NOT NULL DEFAULT 0, Notice INTEGER NOT NULL DEFAULT 0);
            CREATE TABLE Transfers (
                Id INTEGER PRIMARY KEY AUTOINCREMENT, Number INTEGER NOT NULL, Amount INTEGER NOT NULL,
                Receipt TEXT NOT NULL DEFAULT (CURRENT_TIMESTAMP || ' ' || random()));
            CREATE TABLE Postings (
                Id INTEGER PRIMARY KEY, TransferId INTEGER NOT NULL REFERENCES Transfers, AccountId INTEGER NOT NULL REFERENCES Accounts,
                Amount INTEGER NOT NULL, Before INTEGER NOT NULL);
            CREATE INDEX IX_Postings_TransferId ON Postings (TransferId);
            {Memos};
            CREATE TRIGGER Notices AFTER UPDATE OF Notice ON Accounts
            BEGIN INSERT INTO Transfers (Number, Amount) VALUES (new.Notice, 0); END;
            INSERT INTO Accounts (Id) VALUES (1), (2), (3), (4);
            """);
    }

    [DbContext(typeof(Bank))]
    private abstract class AddColumn : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            migrationBuilder.AddColumn<long>(GetType().Name, "Transfers", nullable: true);
            migrationBuilder.Sql($"UPDATE Transfers SET {GetType().Name} = random();");
        }
    }

    [Migration("2_Fee")]
    private sealed class Fee : AddColumn;

    [Migration("3_Tax")]
    private sealed class Tax : AddColumn;

    [Migration("4_Tip")]
    private sealed class Tip : AddColumn;
}
