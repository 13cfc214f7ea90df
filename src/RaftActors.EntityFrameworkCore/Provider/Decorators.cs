using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>Wraps a service of EF Core whose own class is internal.</summary>
internal static class Decorators
{
    public static void Decorate<T>(this IServiceCollection services, Func<T, IServiceProvider, T> wrap)
        where T : class
    {
        ServiceDescriptor own = services.Last(static service => service.ServiceType == typeof(T));
        ObjectFactory? create = own.ImplementationType is { } type ? ActivatorUtilities.CreateFactory(type, []) : null;
        services.Replace(new ServiceDescriptor(typeof(T), provider => wrap(CreateOwn(provider), provider), own.Lifetime));

        T CreateOwn(IServiceProvider provider) =>
            (T)(own.ImplementationFactory?.Invoke(provider) ?? create!(provider, null));
    }
}
