using System.Data.Common;
using System.Linq.Expressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Query;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Unmapped types from raw SQL.</summary>
public abstract class SqlQuerySuite<TTarget>(Northwind<TTarget, NoopModelCustomizer> fixture)
    : SqlQueryTestBase<Northwind<TTarget, NoopModelCustomizer>>(fixture)
    where TTarget : Target, new()
{
    protected override DbParameter CreateDbParameter(string name, object value) => new SqliteParameter(name, value);

    protected override Expression RewriteExpectedQueryExpression(Expression expectedQueryExpression) =>
        new EvaluatedSubqueries().Visit(base.RewriteExpectedQueryExpression(expectedQueryExpression));
}
