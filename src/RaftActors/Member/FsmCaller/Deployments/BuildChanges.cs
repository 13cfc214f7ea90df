using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Deployments;

/// <summary>How the types of a state machine differ from those of the finalized build, by what they are used for.</summary>
/// <param name="machine">The application's class.</param>
/// <param name="commands">The base type of its commands.</param>
/// <param name="form">It has a recorded schema.</param>
internal sealed class BuildChanges(Type machine, Type commands, FinalizedForm form)
{
    /// <summary>Those of timers too.</summary>
    public IEnumerable<TypeChange> Commands => TypeChange.Below([commands, .. Requests(isQuery: false)], form);

    public IEnumerable<TypeChange> Queries => TypeChange.Below(Requests(isQuery: true), form);

    /// <summary>Results and answers, to the requests that the finalized build can send.</summary>
    public IEnumerable<TypeChange> Replies => TypeChange.Below(
        Handlers.SignaturesOf(machine, isQuery: false).Concat(Handlers.SignaturesOf(machine, isQuery: true))
            .Concat(machine.GetInterfaces().Where(IsUntypedHandler).Select(i => i.GenericTypeArguments))
            .Where(signature => !form.IsNew(signature[0])).SelectMany(signature => signature.Skip(1)),
        form);

    public IEnumerable<TypeChange> Events => TypeChange.Below(EventTypes(machine, commands, form.Own), form);

    /// <summary>Nothing if the snapshot has another type altogether.</summary>
    public IEnumerable<TypeChange> State =>
        TypeChange.Below(form is { StateLack: null, Own.State: { } state } ? [state] : [], form);

    /// <summary>The listed types that the state machine may emit.</summary>
    public static IEnumerable<Type> EventTypes(Type machine, Type commands, BuildSchema own) => Handlers.EventsOf(machine, commands).Any()
        ? own.Shapes.Select(shape => shape.Type).Where(type => !type.IsAbstract && type.IsAssignableTo(typeof(IRaftEvent)))
        : [];

    private static bool IsUntypedHandler(Type contract) => ShapeAnalysis.Definition(contract) == typeof(IStateMachine<,>);

    private IEnumerable<Type> Requests(bool isQuery) => Handlers.SignaturesOf(machine, isQuery).Select(signature => signature[0]);
}
