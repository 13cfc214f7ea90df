using System.Reflection;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>How a state machine's state is reduced to a number that members can compare.</summary>
internal static class StateDigest
{
    /// <summary>
    /// A log forwarder keeps its state elsewhere, and its members may have started at different entries. Without snapshots, all members of
    /// a typed stream have applied the same commands, so their outcomes can be compared.
    /// </summary>
    public static bool IsAvailable(IStateMachine machine) => machine is ITypedMachine typed
        ? typed.CanDigest || !machine.SupportsSnapshots
        : machine is not ILogForwarder && StateHashOf(machine.GetType(), typeof(IStateMachine)) is not null;

    /// <inheritdoc cref="ITypedMachine.DigestAsync"/>
    public static ValueTask<ulong> OfAsync(
        IStateMachine machine, CancellationToken cancellation, bool isAtOnce = false, DigestLayout? layout = null) => machine switch
        {
            ITypedMachine { CanDigest: true } typed => typed.DigestAsync(cancellation, isAtOnce, layout),
            ITypedMachine typed => new(typed.Tables.Digest + typed.Outcomes.Results.Hash),
            _ => new(machine.StateHash()),
        };

    /// <summary>Null unless the class implements it. The value cannot tell: 0 is the default, and also a possible hash.</summary>
    public static MethodInfo? StateHashOf(Type machine, Type contract)
    {
        // With variance, the class may implement the contract for other type arguments.
        Type implemented = machine.GetInterfaces().First(i => i.Name == contract.Name && i.IsAssignableTo(contract));
        InterfaceMapping map = machine.GetInterfaceMap(implemented);
        MethodInfo method = map.TargetMethods[Array.FindIndex(map.InterfaceMethods, m => m.Name == nameof(IStateMachine.StateHash))];
        return method.DeclaringType != map.InterfaceType ? method : null;
    }
}
