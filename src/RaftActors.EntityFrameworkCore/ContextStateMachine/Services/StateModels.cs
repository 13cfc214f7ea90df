namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>Gives a context one model for each schema that it runs on.</summary>
internal sealed class StateModels(ModelCustomizerDependencies dependencies) : RelationalModelCustomizer(dependencies), IModelCacheKeyFactory
{
    public object Create(DbContext context, bool designTime) =>
        (context.GetType(), designTime, StateExtension.Of(context.GetService<IDbContextOptions>()).Schema);

    public override void Customize(ModelBuilder modelBuilder, DbContext context)
    {
        base.Customize(modelBuilder, context);
        StateExtension.Of(context.GetService<IDbContextOptions>()).Schema?.Restrict(modelBuilder.Model);
    }
}
