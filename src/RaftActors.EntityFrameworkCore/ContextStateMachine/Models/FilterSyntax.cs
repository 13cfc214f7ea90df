using System.Linq.Expressions;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>Finds what the expression of a query filter reads.</summary>
internal static class FilterSyntax
{
    /// <summary>The expression and all within it, parents first.</summary>
    public static List<Expression> NodesOf(Expression expression)
    {
        List<Expression> nodes = [];
        Replace(expression, node =>
        {
            nodes.Add(node);
            return null;
        });
        return nodes;
    }

    /// <summary>Replaces nodes from the top down. Where the function returns null, the node's children are visited.</summary>
    public static Expression Replace(Expression expression, Func<Expression, Expression?> replace) =>
        new Replacing(replace).Visit(expression)!;

    /// <summary>The property or navigation that the node reads; null if the model maps none.</summary>
    public static IReadOnlyPropertyBase? MemberOf(Expression node, IReadOnlyModel model) => node switch
    {
        MemberExpression { Expression: { } owner } access => Find(owner, access.Member.Name, model),
        MethodCallExpression { Arguments: [var owner, var name] } call when call.Method.DeclaringType == typeof(EF) =>
            Find(owner, Evaluate(name) as string, model),
        MethodCallExpression { Method.Name: "get_Item", Object: { } owner, Arguments: [ConstantExpression { Value: string name }] } =>
            Find(owner, name, model),
        _ => null,
    };

    /// <summary>Null if the value depends on a row or on the context, or if only SQL can compute it.</summary>
    public static object? Evaluate(Expression expression)
    {
        List<Expression> nodes = NodesOf(expression);
        if (nodes.OfType<ParameterExpression>().Except(nodes.OfType<LambdaExpression>().SelectMany(static l => l.Parameters)).Any()
            || nodes.Any(static node => node.Type.IsAssignableTo(typeof(DbContext))))
        {
            return null;
        }

        try
        {
            // The interpreter has no spans, which C# uses for Contains on an array.
            return Expression.Lambda<Func<object?>>(Expression.Convert(expression, typeof(object))).Compile()();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // SQL has results where C# throws, as for a member of null.
            return null;
        }
    }

    private static IReadOnlyPropertyBase? Find(Expression owner, string? name, IReadOnlyModel model)
    {
        IEnumerable<IReadOnlyTypeBase> types = MemberOf(owner, model) switch
        {
            IReadOnlyComplexProperty part => [part.ComplexType],
            IReadOnlyNavigationBase { IsCollection: false } navigation => [navigation.TargetEntityType],
            _ => model.GetEntityTypes().Where(type => type.ClrType == owner.Type),
        };

        // The entity may be cast to an interface.
        return types.SelectMany(static type => type.GetMembers()).FirstOrDefault(member => member.Name == name)
            ?? (owner is UnaryExpression cast ? Find(cast.Operand, name, model) : null);
    }

    private sealed class Replacing(Func<Expression, Expression?> replace) : ExpressionVisitor
    {
        public override Expression? Visit(Expression? node) => node is null ? null : replace(node) ?? base.Visit(node);
    }
}
