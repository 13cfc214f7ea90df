using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Query;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Single values from raw SQL.</summary>
public abstract class ScalarSqlQuerySuite<TTarget>(Northwind<TTarget, NoopModelCustomizer> fixture)
    : NorthwindSqlQueryTestBase<Northwind<TTarget, NoopModelCustomizer>>(fixture)
    where TTarget : Target, new()
{
    protected override DbParameter CreateDbParameter(string name, object value) => new SqliteParameter(name, value);
}
