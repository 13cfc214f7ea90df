using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using RaftActors.EntityFrameworkCore;
using RaftActors.Sqlite.Tests.EntityFramework.Next.Migrations;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>Adds a customer with an order, and returns the sum of all orders.</summary>
internal sealed record Enroll(string Name, decimal Total) : ICommand<decimal>;

/// <summary>The build before there were migrations, or with <see cref="MigratedContext"/> the one with the first.</summary>
internal sealed class PreviousCrm<TContext>
    : DbContextStateMachine<TContext>, IStateMachine<Enroll>, IApply<Enroll, decimal>, IAnswer<Dump, string[]>
    where TContext : Previous.CrmContext
{
    protected override Dictionary<int, string> Migrations => typeof(TContext) == typeof(MigratedContext) ? new() { [1] = "Initial" } : [];

    public decimal Apply(Enroll command)
    {
        Db.Add(new Previous.Customer { Name = command.Name, Orders = { new() { Total = command.Total } } });
        Db.SaveChanges();
        return Db.Customers.Include(customer => customer.Orders).AsEnumerable().SelectMany(c => c.Orders).Sum(order => order.Total);
    }

    public string[] Answer(Dump query) => Dump.Of(Connection);
}

internal class NextCrm(params (int Version, string Name)[] migrations)
    : DbContextStateMachine<Next.CrmContext>, IStateMachine<Enroll>, IApply<Enroll, decimal>, IAnswer<Dump, string[]>
{
    protected override Dictionary<int, string> Migrations => migrations.ToDictionary();

    public decimal Apply(Enroll command)
    {
        Db.Add(new Next.Customer { FullName = command.Name, Orders = { new() { Total = command.Total } } });
        Db.SaveChanges();
        return Db.Customers.Include(customer => customer.Orders).AsEnumerable().SelectMany(c => c.Orders).Sum(order => order.Total);
    }

    public string[] Answer(Dump query) => Dump.Of(Connection);

    protected override Next.CrmContext CreateContext(DbContextOptions<Next.CrmContext> options, int version) =>
        version < StateMachineVersion ? new WithFax(options) : new Next.CrmContext(options);
}

/// <summary>Maps the column that the second migration drops.</summary>
internal class WithFax(DbContextOptions options) : Next.CrmContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        base.OnModelCreating(modelBuilder);
        modelBuilder.Entity<Next.Customer>().Property<double?>("Fax");
    }
}

internal sealed class MigratedContext(DbContextOptions options) : Previous.CrmContext(options)
{
    [DbContext(typeof(MigratedContext))]
    [Migration("20261229163330_Initial")]
    internal sealed class First : Migration
    {
        public override IModel TargetModel => new Initial().TargetModel;

        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Operations.AddRange(new Initial().UpOperations);
    }

    [DbContext(typeof(MigratedContext))]
    internal sealed class Snapshot : ModelSnapshot
    {
        public override IModel Model => new Initial().TargetModel;

        protected override void BuildModel(ModelBuilder modelBuilder)
        {
        }
    }
}
