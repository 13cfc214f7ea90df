using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>Stands in for <c>dotnet ef migrations add</c>, with the service that it uses.</summary>
internal static class Builds
{
    private static readonly DbContextOptions Plain = new DbContextOptionsBuilder().UseSqlite().Options;
    private static readonly ConcurrentDictionary<Type, IModel> Models = [];

    public static IModel ModelOf<TContext>() => Models.GetOrAdd(typeof(TContext), static type =>
    {
        using DbContext context = (DbContext)Activator.CreateInstance(type, Plain)!;
        return context.GetService<IDesignTimeModel>().Model;
    });

    public static IReadOnlyList<MigrationOperation> Differences(IModel? from, IModel to)
    {
        using DbContext context = new(Plain);
        return context.GetService<IMigrationsModelDiffer>().GetDifferences(from?.GetRelationalModel(), to.GetRelationalModel());
    }

    internal abstract class Step<TFrom, TTo> : Migration
    {
        public override IModel TargetModel => ModelOf<TTo>();

        protected override void Up(MigrationBuilder migrationBuilder) =>
            migrationBuilder.Operations.AddRange(Differences(ModelOf<TFrom>(), TargetModel));
    }

    internal abstract class SnapshotOf<TContext> : ModelSnapshot
    {
        public override IModel Model => ModelOf<TContext>();

        protected override void BuildModel(ModelBuilder modelBuilder)
        {
        }
    }
}
