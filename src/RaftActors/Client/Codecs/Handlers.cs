using System.Collections.Concurrent;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>Routes commands and queries to a state machine's <see cref="IApply{T, R}"/> and <see cref="IAnswer{T, R}"/> methods.</summary>
internal static class Handlers
{
    /// <summary>The handler for each class of state machine and type of request, cached because finding it takes reflection.</summary>
    private static readonly ConcurrentDictionary<(Type Machine, Type Request, bool IsQuery), Handler> Routes = new();

    /// <summary>Calls the state machine's handler for this command's type, and returns its result; null if it has none.</summary>
    public static object? Apply(object machine, object command, EntryId id, int version) =>
        HandlerFor(machine.GetType(), command.GetType(), isQuery: false).Invoke(machine, command, id, version);

    /// <summary>
    /// Calls the command's handler if it is an <see cref="ITimedApply{T, R}"/>, the kind that takes a context with the entry's time and a
    /// way to emit events, and returns true. Otherwise it calls nothing, and returns false.
    /// </summary>
    public static bool TryApplyTimed(object machine, object command, IApplyContext context, out object? result)
    {
        TimedHandler? handler = HandlerFor(machine.GetType(), command.GetType(), isQuery: false).Timed;
        result = handler?.Invoke(machine, command, context);
        return handler is not null;
    }

    /// <summary>
    /// True if a class of state machine needs an <see cref="IApplyContext"/>, which gives a handler the entry's time and a way to emit
    /// events, for any of its commands.
    /// </summary>
    public static bool IsTimed(Type machine) => IsTimedThroughout(machine)
        || (Implements(machine, typeof(IStateMachine<>))
            && (Implements(machine, typeof(ITimedApply<,>)) || Implements(machine, typeof(ITimedApply<>))));

    /// <summary>Calls the state machine's handler for this query's type, and returns its answer.</summary>
    public static object? Answer(object machine, object query) =>
        HandlerFor(machine.GetType(), query.GetType(), isQuery: true).Invoke(machine, query, default, 0);

    /// <summary>
    /// Lists the types of the commands, results, queries and answers that a state machine's handlers declare. They are checked at the
    /// start, so that a type that cannot be stored is found early.
    /// </summary>
    public static IEnumerable<Type> ContractsOf(Type machine) =>
        HandlerInterfaces(machine, false).Concat(HandlerInterfaces(machine, true)).SelectMany(i => i.GenericTypeArguments);

    /// <summary>
    /// Lists the signature of each command handler, or of each query handler: the request type, followed by the reply type if there is one.
    /// </summary>
    public static IEnumerable<Type[]> SignaturesOf(Type machine, bool isQuery) =>
        HandlerInterfaces(machine, isQuery).Select(i => i.GenericTypeArguments);

    /// <summary>
    /// Lists the event types that a state machine may emit: those in the assemblies that it or its commands lead to. The list is empty
    /// unless a handler takes an <see cref="IApplyContext"/>, through which events are emitted.
    /// </summary>
    /// <remarks><see cref="IRaftEvent"/> itself stands for generic event types, which a schema then finds as its subtypes.</remarks>
    public static IEnumerable<Type> EventsOf(Type machine, Type commands)
    {
        if (!IsTimed(machine))
        {
            return [];
        }

        return ApplicationTypes.AssembliesOf(machine).Union(ApplicationTypes.AssembliesOf(commands))
            .SelectMany(ApplicationTypes.TypesIn)
            .Where(t => !t.IsAbstract && t.IsAssignableTo(typeof(IRaftEvent)))
            .Select(t => t.ContainsGenericParameters ? typeof(IRaftEvent) : t)
            .Distinct()
            .OrderBy(t => t.FullName, StringComparer.Ordinal);
    }

    /// <summary>Throws if a known command type has no handler. Such a command would be committed, and then stop every member.</summary>
    /// <param name="machine">The class of the state machine.</param>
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
                HandlerFor(machine, command, isQuery: false);
            }
        }
    }

    /// <summary>
    /// True if a state machine's command types cannot all be listed at the start, because they are generic or may be of any type.
    /// <see cref="CheckComplete"/> then proves too little, and each command has to be checked for a handler when it is proposed.
    /// </summary>
    public static bool HasUnlistedCommands(Type machine) => ShapeAnalysis.ArgumentOf(machine, typeof(IStateMachine<>)) is { } commands
        && (ApplicationTypes.IsFramework(commands.Assembly) || ApplicationTypes.HasGenericSubtypes(commands));

    /// <summary>Returns the error message if a type of command has no handler, or several that fit; null if it has one.</summary>
    public static string? WhyUnhandled(Type machine, Type command)
    {
        try
        {
            HandlerFor(machine, command, isQuery: false);
            return null;
        }
        catch (NotSupportedException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// True if a state machine has one <c>Apply</c> method that takes an <see cref="IApplyContext"/> and gets all commands, instead of a
    /// handler for each.
    /// </summary>
    private static bool IsTimedThroughout(Type machine) => Implements(machine, typeof(ITimedStateMachine<,>));

    /// <summary>True if a class implements this generic interface, with any type arguments.</summary>
    private static bool Implements(Type machine, Type definition) =>
        machine.GetInterfaces().Any(i => ShapeAnalysis.Definition(i) == definition);

    /// <summary>
    /// Lists the handler interfaces that a class implements: <see cref="IAnswer{T, R}"/> for queries, or both forms of <c>IApply</c> for
    /// commands.
    /// </summary>
    private static IEnumerable<Type> HandlerInterfaces(Type machine, bool isQuery) =>
        from implemented in machine.GetInterfaces()
        let definition = ShapeAnalysis.Definition(implemented)
        where isQuery ? definition == typeof(IAnswer<,>) : definition == typeof(IApply<,>) || definition == typeof(IApply<>)
        select implemented;

    /// <summary>Returns the cached handler for a type of request. It throws if the state machine has none, or several that fit.</summary>
    private static Handler HandlerFor(Type machine, Type request, bool isQuery) =>
        Routes.GetOrAdd((machine, request, isQuery), CreateHandler);

    /// <summary>
    /// Finds the state machine's most specific handler for a type of request, and creates the object that calls it. If there is none, or
    /// several fit equally, the exception says what to implement.
    /// </summary>
    private static Handler CreateHandler((Type Machine, Type Request, bool IsQuery) key)
    {
        // The caller of a command that declares a result would get none from a handler without one.
        Type? reply = ShapeAnalysis.ArgumentOf(key.Request, key.IsQuery ? typeof(IQuery<>) : typeof(ICommand<>));
        Type[][] fitting =
        [
            .. HandlerInterfaces(key.Machine, key.IsQuery).Select(i => i.GenericTypeArguments)
                .Where(a => key.Request.IsAssignableTo(a[0]) && (a.Length == 2 || reply is null)),
        ];
        if (Array.FindAll(fitting, one => fitting.All(other => one[0].IsAssignableTo(other[0]))) is [Type[] mostSpecific])
        {
            Type handler = HandlerClassFor(key.Machine, mostSpecific, key.IsQuery);
            return (Handler)Activator.CreateInstance(handler.MakeGenericType(mostSpecific))!;
        }

        string request = TypeNames.Display(key.Request);
        throw new NotSupportedException(
            $"{TypeNames.Display(key.Machine)} has {(fitting.Length == 0 ? "no handler" : "several handlers")} for {request}. "
            + $"Implement {(key.IsQuery ? "IAnswer" : "IApply")}<{request}, {(reply is null ? "..." : TypeNames.Display(reply))}>."
            + (reply is null && !key.IsQuery ? $" If it has no result, implement IApply<{request}>." : null));
    }

    /// <summary>
    /// Chooses the generic <see cref="Handler"/> class that calls a handler with this signature: the request, and its reply if it has one.
    /// </summary>
    private static Type HandlerClassFor(Type machine, Type[] signature, bool isQuery)
    {
        if (isQuery)
        {
            return typeof(QueryHandler<,>);
        }

        if (signature.Length == 2)
        {
            return Has(typeof(ITimedApply<,>)) ? typeof(TimedCommandHandler<,>) : typeof(CommandHandler<,>);
        }

        return Has(typeof(ITimedApply<>)) ? typeof(TimedCommandHandler<>) : typeof(CommandHandler<>);

        bool Has(Type definition) => machine.IsAssignableTo(definition.MakeGenericType(signature));
    }

    /// <summary>Calls a handler that takes an <see cref="IApplyContext"/>, and returns its result; null if it has none.</summary>
    private delegate object? TimedHandler(object machine, object command, IApplyContext context);

    /// <summary>
    /// Calls one handler method of a state machine. Its generic subclasses do the casts, so that a call needs no reflection.
    /// </summary>
    private abstract class Handler
    {
        /// <summary>The way to call the handler with an <see cref="IApplyContext"/>; null if it takes none.</summary>
        public virtual TimedHandler? Timed => null;

        /// <summary>
        /// Calls the handler without a context, and returns its reply; null if it has none. Queries ignore the entry's ID and version.
        /// </summary>
        public abstract object? Invoke(object machine, object request, EntryId id, int version);
    }

    /// <summary>Calls the handler of a command that has a result.</summary>
    private class CommandHandler<TCommand, TResult> : Handler
        where TCommand : ICommand<TResult>
    {
        public override object? Invoke(object machine, object request, EntryId id, int version) =>
            ((IApply<TCommand, TResult>)machine).Apply((TCommand)request, id, version);
    }

    /// <summary>Calls the handler of a command that has a result, and can pass it an <see cref="IApplyContext"/>.</summary>
    private sealed class TimedCommandHandler<TCommand, TResult> : CommandHandler<TCommand, TResult>
        where TCommand : ICommand<TResult>
    {
        public override TimedHandler Timed =>
            static (machine, command, context) => ((ITimedApply<TCommand, TResult>)machine).Apply((TCommand)command, context);
    }

    /// <summary>Calls the handler of a command without a result.</summary>
    private class CommandHandler<TCommand> : Handler
    {
        public override object? Invoke(object machine, object request, EntryId id, int version)
        {
            ((IApply<TCommand>)machine).Apply((TCommand)request, id, version);
            return null;
        }
    }

    /// <summary>Calls the handler of a command without a result, and can pass it an <see cref="IApplyContext"/>.</summary>
    private sealed class TimedCommandHandler<TCommand> : CommandHandler<TCommand>
    {
        public override TimedHandler Timed => static (machine, command, context) =>
        {
            ((ITimedApply<TCommand>)machine).Apply((TCommand)command, context);
            return null;
        };
    }

    /// <summary>Calls the handler of a query.</summary>
    private sealed class QueryHandler<TQuery, TAnswer> : Handler
        where TQuery : IQuery<TAnswer>
    {
        public override object? Invoke(object machine, object request, EntryId id, int version) =>
            ((IAnswer<TQuery, TAnswer>)machine).Answer((TQuery)request);
    }
}
