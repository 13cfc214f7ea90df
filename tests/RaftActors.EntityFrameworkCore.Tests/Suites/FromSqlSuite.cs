using System.Data.Common;
using System.Linq.Expressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Query;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Entities from raw SQL, with parameters and composed queries.</summary>
public abstract class FromSqlSuite<TTarget>(Northwind<TTarget, NoopModelCustomizer> fixture)
    : FromSqlQueryTestBase<Northwind<TTarget, NoopModelCustomizer>>(fixture)
    where TTarget : Target, new()
{
    protected override DbParameter CreateDbParameter(string name, object value) => new SqliteParameter(name, value);

    protected override Expression RewriteExpectedQueryExpression(Expression expectedQueryExpression) =>
        new EvaluatedSubqueries().Visit(base.RewriteExpectedQueryExpression(expectedQueryExpression));
}
