using System.Collections.Immutable;
using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Storage;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>Compiles a query again for each schema that it runs on, because one of <c>EF.CompileQuery</c> outlives a migration.</summary>
internal sealed class StateDatabase(DatabaseDependencies dependencies, RelationalDatabaseDependencies relational, IModel model)
    : RelationalDatabase(dependencies, relational)
{
    private IModel Model => model;

    public override Func<QueryContext, TResult> CompileQuery<TResult>(Expression query, bool async)
    {
        ImmutableDictionary<IModel, Func<QueryContext, TResult>> compiled =
            ImmutableDictionary<IModel, Func<QueryContext, TResult>>.Empty.Add(model, CompileOnce<TResult>(query, async));
        return run =>
        {
            StateDatabase current = (StateDatabase)run.Context.GetService<IDatabase>();
            if (!compiled.TryGetValue(current.Model, out Func<QueryContext, TResult>? execute))
            {
                execute = current.CompileOnce<TResult>(new Rebinding(run.Context).Visit(query), async);
                ImmutableInterlocked.TryAdd(ref compiled, current.Model, execute);
            }

            return execute(run);
        };
    }

    private Func<QueryContext, TResult> CompileOnce<TResult>(Expression query, bool async) => base.CompileQuery<TResult>(query, async);

    /// <summary>Replaces the entity types that a query starts from with those of the context's model.</summary>
    private sealed class Rebinding(DbContext context) : ExpressionVisitor
    {
        protected override Expression VisitExtension(Expression node) =>
            node is EntityQueryRootExpression root ? root.UpdateEntityType(Counterpart(root.EntityType)) : base.VisitExtension(node);

        // The result types of SqlQuery are not listed in their model.
        private IEntityType Counterpart(IEntityType type) => type.Model.FindEntityType(type.Name) is null
            ? context.GetService<IAdHocMapper>().GetOrAddEntityType(type.ClrType)
            : context.Model.FindEntityType(type.Name) ?? throw new InvalidOperationException(
                $"The schema of the version in effect has no {type.DisplayName()}. Use it only from the version that adds it.");
    }
}
