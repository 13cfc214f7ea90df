using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Query;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary><c>ExecuteSql</c> and its relatives. SQLite has no stored procedures, so queries take their place.</summary>
public abstract class SqlExecutorSuite<TTarget>(Northwind<TTarget, SqlExecutorModelCustomizer> fixture)
    : SqlExecutorTestBase<Northwind<TTarget, SqlExecutorModelCustomizer>>(fixture)
    where TTarget : Target, new()
{
    protected override string TenMostExpensiveProductsSproc => "SELECT ProductName FROM Products ORDER BY UnitPrice DESC LIMIT 10";

    protected override string CustomerOrderHistorySproc => "SELECT OrderID FROM Orders WHERE CustomerID = @CustomerID";

    protected override string CustomerOrderHistoryWithGeneratedParameterSproc => "SELECT OrderID FROM Orders WHERE CustomerID = {0}";

    protected override DbParameter CreateDbParameter(string name, object value) => new SqliteParameter(name, value);
}
