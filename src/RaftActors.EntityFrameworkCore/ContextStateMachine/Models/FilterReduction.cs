using System.Linq.Expressions;
using static RaftActors.EntityFrameworkCore.ContextStateMachine.Models.FilterSyntax;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>
/// Takes the conditions on new columns out of the query filters of a reduced model. A condition goes only if it makes no difference for the
/// value that the migration gives to existing rows, as with <c>&amp;&amp; !IsDeleted</c>. A condition on older columns always stays.
/// </summary>
/// <remarks>Create it before the model loses its new properties.</remarks>
internal sealed class FilterReduction(IReadOnlyModel model, IModel latest, LaterMigrations later)
{
    // A derived context may map a column that neither this schema nor the latest model has.
    private readonly HashSet<Expression> _mapped =
        [.. model.GetEntityTypes().SelectMany(FilterNodesOf).Where(node => MemberOf(node, model) is not null)];

    /// <summary>A type whose filter still uses something new, because a convention has set it after the reduction.</summary>
    public IReadOnlyEntityType? FindUnreduced() => model.GetEntityTypes().FirstOrDefault(type => FilterNodesOf(type).Any(IsNew));

    /// <exception cref="InvalidOperationException">A filter depends on something new in another way.</exception>
    public void ReduceAll()
    {
        foreach (IMutableEntityType type in model.GetEntityTypes().Cast<IMutableEntityType>().ToArray())
        {
            foreach (IQueryFilter filter in type.GetDeclaredQueryFilters().Where(f => f.Expression is { } e && UsesNew(e)).ToArray())
            {
                LambdaExpression? reduced = Reduce(filter.Expression!.Body) switch
                {
                    ConstantExpression { Value: true } => null,
                    { } body and not ConstantExpression when !UsesNew(body) => Expression.Lambda(body, filter.Expression.Parameters),
                    _ => throw new InvalidOperationException(
                        $"the query filter of {type.DisplayName()} depends on the new {NodesOf(filter.Expression).First(IsNew)} also for "
                        + "existing rows, so the former filter is unknown"),
                };
                if (filter.Key is null)
                {
                    type.SetQueryFilter(reduced);
                }
                else
                {
                    type.SetQueryFilter(filter.Key, reduced);
                }
            }
        }
    }

    private static IEnumerable<Expression> FilterNodesOf(IReadOnlyEntityType type) =>
        type.GetDeclaredQueryFilters().Select(static filter => filter.Expression).OfType<Expression>().SelectMany(NodesOf);

    private bool UsesNew(Expression expression) => NodesOf(expression).Any(IsNew);

    private bool IsNew(Expression node) => ((_mapped.Contains(node) || MemberOf(node, latest) is not null) && MemberOf(node, model) is null)
        || node.Type.GenericTypeArguments.Append((node as TypeBinaryExpression)?.TypeOperand ?? node.Type)
            .Any(type => latest.FindEntityType(type) is not null && !model.FindEntityTypes(type).Any());

    // A reference does not count: 'Parent == null' only guards a condition on the parent's new column.
    private bool UsesOlderColumn(Expression expression) =>
        NodesOf(expression).Any(node => MemberOf(node, model) is IReadOnlyProperty or IReadOnlyNavigationBase { IsCollection: true });

    /// <summary>Returns a constant if the condition has the same result for all existing rows. What cannot be decided stays.</summary>
    private Expression Reduce(Expression condition) => condition switch
    {
        _ when !UsesNew(condition) => condition,
        BinaryExpression { NodeType: ExpressionType.AndAlso or ExpressionType.And } both => Reduce(both, neutral: true),
        BinaryExpression { NodeType: ExpressionType.OrElse or ExpressionType.Or } either => Reduce(either, neutral: false),
        UnaryExpression { NodeType: ExpressionType.Not } negation => Reduce(negation.Operand) switch
        {
            ConstantExpression { Value: bool value } => Expression.Constant(!value),
            var operand => negation.Update(operand),
        },
        _ when Decide(Replace(condition, InitialValueOf)) is bool value => Expression.Constant(value),

        // It may contain conditions of its own, as Any and ?: do.
        _ => Replace(condition, inner => inner == condition || inner.Type != typeof(bool) ? null
            : Reduce(inner) is var reduced and not ConstantExpression ? reduced : inner),
    };

    private Expression Reduce(BinaryExpression pair, bool neutral)
    {
        (Expression left, Expression right) = (Reduce(pair.Left), Reduce(pair.Right));
        (Expression first, Expression other) = left is ConstantExpression ? (left, right) : (right, left);
        return first is not ConstantExpression { Value: bool value } ? pair.Update(left, null, right)
            : value == neutral ? other
            : UsesOlderColumn(other) ? pair
            : first;
    }

    // A column that is NULL matches no value of the context, such as its tenant.
    private static object? Decide(Expression condition) => Evaluate(condition)
        ?? (condition is BinaryExpression { NodeType: ExpressionType.Equal } equal
            && (equal.Left is DefaultExpression || equal.Right is DefaultExpression) ? false : null);

    private Expression? InitialValueOf(Expression node) => !IsNew(node) ? null : MemberOf(node, latest) switch
    {
        IReadOnlyProperty property when later.TryGetInitialValue(property, out object? value) =>
            value is null ? Expression.Default(node.Type) : Expression.Convert(Expression.Constant(value), node.Type),
        IReadOnlyNavigation { IsOnDependent: true, ForeignKey.Properties: var keys }
            when keys.Any(key => later.TryGetInitialValue(key, out object? value) && value is null) => Expression.Default(node.Type),
        _ => null,
    };
}
