using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Finds the interceptors that may change or prevent a command or a commit. A save that is sent as one command is planned before EF Core
/// sees its statements, and sent with the first of them, which is too early for these.
/// </summary>
internal static class EarlyInterceptors
{
    private static readonly ConcurrentDictionary<Type, bool> Known = [];

    public static bool Contain(IEnumerable<IInterceptor>? interceptors) =>
        interceptors?.Any(static interceptor => Known.GetOrAdd(interceptor.GetType(), ActsEarly)) == true;

    private static bool ActsEarly(Type type) => type.IsAssignableTo(typeof(IDbTransactionInterceptor))
        || (type.IsAssignableTo(typeof(IDbCommandInterceptor)) && type.GetInterfaceMap(typeof(IDbCommandInterceptor)).TargetMethods.Any(
            static method => method.DeclaringType!.Assembly != typeof(IDbCommandInterceptor).Assembly
                && method.Name.Split('.')[^1] is "CommandCreating" or "CommandCreated" or "CommandInitialized" or "ReaderExecuting"
                    or "ReaderExecutingAsync"));
}
