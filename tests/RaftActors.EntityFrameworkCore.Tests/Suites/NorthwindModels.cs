using System.Reflection;
using System.Text;
using Microsoft.EntityFrameworkCore.BulkUpdates;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.TestModels.Northwind;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>The suites' sample shop, created from its model.</summary>
public sealed class NorthwindDb(DbContextOptions options) : NorthwindRelationalContext(options);

/// <summary>The fixture of the suites for raw SQL.</summary>
public sealed class Northwind<TTarget, TCustomizer> : NorthwindQueryRelationalFixture<TCustomizer>
    where TTarget : Target, new()
    where TCustomizer : ITestModelCustomizer, new()
{
    protected override Type ContextType => typeof(NorthwindDb);

    protected override ITestStoreFactory TestStoreFactory => new TTarget();

    protected override async Task SeedAsync(NorthwindContext context)
    {
        await base.SeedAsync(context);
        await AddUnmappedColumnsAsync(context, NorthwindData.CreateOrders(), order => order.OrderID);
        await AddUnmappedColumnsAsync(context, NorthwindData.CreateProducts(), product => product.ProductID);
        await AddUnmappedColumnsAsync(context, NorthwindData.CreateEmployees(), employee => employee.EmployeeID);
    }

    /// <summary>The suites' SQL also reads the properties that the model ignores.</summary>
    private static async Task AddUnmappedColumnsAsync<T>(DbContext context, T[] rows, Func<T, long> rowidOf)
    {
        IEntityType type = context.Model.FindEntityType(typeof(T))!;
        IRelationalTypeMappingSource mappings = context.GetService<IRelationalTypeMappingSource>();
        (PropertyInfo Property, RelationalTypeMapping Mapping)[] columns =
        [
            .. from property in typeof(T).GetProperties()
               where type.FindMember(property.Name) is null
               select (property, mappings.FindMapping(property.PropertyType)!),
        ];
        string table = type.GetTableName()!;
        StringBuilder script = new("BEGIN;");
        script.AppendJoin("", columns.Select(column => $"ALTER TABLE {table} ADD {column.Property.Name} {column.Mapping.StoreType};"));
        foreach (T row in rows)
        {
            IEnumerable<string> values =
                columns.Select(column => $"{column.Property.Name} = {column.Mapping.GenerateSqlLiteral(column.Property.GetValue(row))}");
            script.Append($"UPDATE {table} SET {string.Join(',', values)} WHERE rowid = {rowidOf(row)};");
        }

        await context.Database.ExecuteSqlRawAsync(script.Append("COMMIT").ToString());
    }
}

/// <summary>The fixture of <see cref="BulkUpdatesSuite{TTarget}"/>.</summary>
public sealed class BulkNorthwind<TTarget> : NorthwindBulkUpdatesRelationalFixture<NoopModelCustomizer>
    where TTarget : Target, new()
{
    protected override Type ContextType => typeof(NorthwindDb);

    protected override ITestStoreFactory TestStoreFactory => new TTarget();

    public override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        Store.Of(TestStore).JoinOrEnd(facade, transaction);
}
