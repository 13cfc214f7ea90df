using System.Linq.Expressions;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>
/// Evaluates the subquery of each <c>Contains</c> in a query for expected results once. LINQ to objects would compile it for every row.
/// None of these subqueries refers to the outer row.
/// </summary>
internal sealed class EvaluatedSubqueries : ExpressionVisitor
{
    protected override Expression VisitMethodCall(MethodCallExpression node)
    {
        if (node.Method.DeclaringType != typeof(Queryable) || node.Method.Name != nameof(Queryable.Contains))
        {
            return base.VisitMethodCall(node);
        }

        Type[] element = node.Method.GetGenericArguments();
        Expression list = Expression.Call(typeof(Enumerable), nameof(Enumerable.ToList), element, node.Arguments[0]);
        Expression values = Expression.Constant(Expression.Lambda(list).Compile().DynamicInvoke());
        return Expression.Call(typeof(Enumerable), nameof(Enumerable.Contains), element, values, node.Arguments[1]);
    }
}
