using System.Collections.Concurrent;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>Routes commands and queries to a state machine's <see cref="IApply{T, R}"/> and <see cref="IAnswer{T, R}"/> methods.</summary>
internal static class Handlers
{
    private static readonly ConcurrentDictionary<(Type Machine, Type Request, bool IsQuery), Handler> Routes = new();

    public static object? Apply(object machine, object command, EntryId id, int version) =>
        Routes.GetOrAdd((machine.GetType(), command.GetType(), false), Route).Call(machine, command, id, version);

    /// <summary>False if the command's handler is not an <see cref="ITimedApply{T, R}"/>.</summary>
    public static bool TryApplyTimed(object machine, object command, IApplyContext context, out object? result)
    {
        TimedHandler? handler = Routes.GetOrAdd((machine.GetType(), command.GetType(), false), Route).Timed;
        result = handler?.Invoke(machine, command, context);
        return handler is not null;
    }

    /// <summary>Whether a state machine needs an <see cref="IApplyContext"/> for some command.</summary>
    public static bool IsTimed(Type machine) => IsTimedThroughout(machine)
        || (Implements(machine, typeof(IStateMachine<>))
            && (Implements(machine, typeof(ITimedApply<,>)) || Implements(machine, typeof(ITimedApply<>))));

    /// <summary>Whether a state machine that <see cref="IsTimed(Type)"/> needs it for this command.</summary>
    public static bool IsTimed(Type machine, Type command) =>
        IsTimedThroughout(machine) || Routes.GetOrAdd((machine, command, false), Route).Timed is not null;

    public static object? Answer(object machine, object query) =>
        Routes.GetOrAdd((machine.GetType(), query.GetType(), true), Route).Call(machine, query, default, 0);

    /// <summary>The commands, results, queries and answers that the handlers declare.</summary>
    public static IEnumerable<Type> ContractsOf(Type machine) =>
        Implemented(machine, false).Concat(Implemented(machine, true)).SelectMany(i => i.GenericTypeArguments);

    /// <summary>For each handler of a command, or of a query: the request, followed by its reply if it has one.</summary>
    public static IEnumerable<Type[]> SignaturesOf(Type machine, bool isQuery) =>
        Implemented(machine, isQuery).Select(i => i.GenericTypeArguments);

    /// <summary>The events that a state machine may emit: those of the assemblies that it or its commands lead to.</summary>
    /// <remarks>The interface stands for the generic ones, which a schema then finds as its subtypes.</remarks>
    public static IEnumerable<Type> EventsOf(Type machine, Type commands) => !IsTimed(machine)
        ? []
        : ApplicationTypes.AssembliesOf(machine).Union(ApplicationTypes.AssembliesOf(commands)).SelectMany(ApplicationTypes.TypesIn)
            .Where(t => !t.IsAbstract && t.IsAssignableTo(typeof(IRaftEvent)))
            .Select(t => t.ContainsGenericParameters ? typeof(IRaftEvent) : t).Distinct()
            .OrderBy(t => t.FullName, StringComparer.Ordinal);

    /// <summary>A command without a handler would be committed and then stop every member.</summary>
    /// <param name="machine">The class.</param>
    /// <param name="lastVersion">Another class takes over after this version, and handles the commands that require a later one.</param>
    public static void CheckComplete(Type machine, int lastVersion = int.MaxValue)
    {
        if (ShapeAnalysis.ArgumentOf(machine, typeof(IStateMachine<>)) is not { } commands)
        {
            return;
        }

        foreach (Type command in ApplicationTypes.SubtypesOf(commands).Append(commands).Where(t => !t.IsAbstract && t != typeof(object)))
        {
            if (RequiredVersions.OfType(command) <= lastVersion)
            {
                Routes.GetOrAdd((machine, command, false), Route);
            }
        }
    }

    /// <summary>True if <see cref="CheckComplete"/> cannot list the commands, because they are generic or may be of any type.</summary>
    public static bool HasUnlistedCommands(Type machine) => ShapeAnalysis.ArgumentOf(machine, typeof(IStateMachine<>)) is { } commands
        && (ApplicationTypes.IsFramework(commands.Assembly) || ApplicationTypes.HasGenericSubtypes(commands));

    /// <summary>Null if the command has a handler.</summary>
    public static string? WhyUnhandled(Type machine, Type command)
    {
        try
        {
            Routes.GetOrAdd((machine, command, false), Route);
            return null;
        }
        catch (NotSupportedException e)
        {
            return e.Message;
        }
    }

    private static bool IsTimedThroughout(Type machine) => Implements(machine, typeof(ITimedStateMachine<,>));

    private static bool Implements(Type machine, Type definition) =>
        machine.GetInterfaces().Any(i => ShapeAnalysis.Definition(i) == definition);

    private static IEnumerable<Type> Implemented(Type machine, bool isQuery) =>
        from implemented in machine.GetInterfaces()
        let definition = ShapeAnalysis.Definition(implemented)
        where isQuery ? definition == typeof(IAnswer<,>) : definition == typeof(IApply<,>) || definition == typeof(IApply<>)
        select implemented;

    private static Handler Route((Type Machine, Type Request, bool IsQuery) key)
    {
        // The caller of a command that declares a result would get none from a handler without one.
        Type? reply = ShapeAnalysis.ArgumentOf(key.Request, key.IsQuery ? typeof(IQuery<>) : typeof(ICommand<>));
        Type[][] fitting =
        [
            .. Implemented(key.Machine, key.IsQuery).Select(i => i.GenericTypeArguments)
                .Where(a => key.Request.IsAssignableTo(a[0]) && (a.Length == 2 || reply is null)),
        ];
        if (Array.FindAll(fitting, one => fitting.All(other => one[0].IsAssignableTo(other[0]))) is [Type[] mostSpecific])
        {
            Type handler = key.IsQuery ? typeof(OfQuery<,>)
                : mostSpecific.Length == 2 ? Has(typeof(ITimedApply<,>)) ? typeof(OfTimedCommand<,>) : typeof(OfCommand<,>)
                : Has(typeof(ITimedApply<>)) ? typeof(OfTimedCommand<>) : typeof(OfCommand<>);
            return (Handler)Activator.CreateInstance(handler.MakeGenericType(mostSpecific))!;

            bool Has(Type definition) => key.Machine.IsAssignableTo(definition.MakeGenericType(mostSpecific));
        }

        string request = TypeNames.Display(key.Request);
        throw new NotSupportedException(
            $"{TypeNames.Display(key.Machine)} has {(fitting.Length == 0 ? "no handler" : "several handlers")} for {request}. "
            + $"Implement {(key.IsQuery ? "IAnswer" : "IApply")}<{request}, {(reply is null ? "..." : TypeNames.Display(reply))}>."
            + (reply is null && !key.IsQuery ? $" If it has no result, implement IApply<{request}>." : null));
    }

    private delegate object? TimedHandler(object machine, object command, IApplyContext context);

    private abstract class Handler
    {
        public virtual TimedHandler? Timed => null;

        public abstract object? Call(object machine, object request, EntryId id, int version);
    }

    private class OfCommand<TCommand, TResult> : Handler
        where TCommand : ICommand<TResult>
    {
        public override object? Call(object machine, object request, EntryId id, int version) =>
            ((IApply<TCommand, TResult>)machine).Apply((TCommand)request, id, version);
    }

    private sealed class OfTimedCommand<TCommand, TResult> : OfCommand<TCommand, TResult>
        where TCommand : ICommand<TResult>
    {
        public override TimedHandler Timed =>
            static (machine, command, context) => ((ITimedApply<TCommand, TResult>)machine).Apply((TCommand)command, context);
    }

    private class OfCommand<TCommand> : Handler
    {
        public override object? Call(object machine, object request, EntryId id, int version)
        {
            ((IApply<TCommand>)machine).Apply((TCommand)request, id, version);
            return null;
        }
    }

    private sealed class OfTimedCommand<TCommand> : OfCommand<TCommand>
    {
        public override TimedHandler Timed => static (machine, command, context) =>
        {
            ((ITimedApply<TCommand>)machine).Apply((TCommand)command, context);
            return null;
        };
    }

    private sealed class OfQuery<TQuery, TAnswer> : Handler
        where TQuery : IQuery<TAnswer>
    {
        public override object? Call(object machine, object request, EntryId id, int version) =>
            ((IAnswer<TQuery, TAnswer>)machine).Answer((TQuery)request);
    }
}
