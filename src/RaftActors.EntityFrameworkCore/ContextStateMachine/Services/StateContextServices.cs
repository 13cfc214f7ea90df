using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Internal;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>Gives a context its <see cref="SharedModel"/>, if it has one, and EF Core's services the model of the schema.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "No other service is asked each time that DbContext.Model is read.")]
internal sealed class StateContextServices : DbContextServices
{
    // If the application has replaced IDatabase, a compiled query stays bound to its first schema, so EF Core's check must stay too.
    public override IModel Model =>
        StateExtension.Of(ContextOptions).SharedModel is { } shared && InternalServiceProvider.GetService<IDatabase>() is StateDatabase
            ? shared.ForwardingTo(OfSchema)
            : OfSchema;

    private IModel OfSchema => base.Model;

    public static void AddTo(IServiceCollection services)
    {
        services.Replace(ServiceDescriptor.Scoped<IDbContextServices, StateContextServices>());
        services.Replace(
            ServiceDescriptor.Scoped(static scope => ((StateContextServices)scope.GetRequiredService<IDbContextServices>()).OfSchema));
    }
}
