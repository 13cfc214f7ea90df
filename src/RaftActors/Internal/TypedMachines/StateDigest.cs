using System.Reflection;
using System.Text;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.TypedMachines;

/// <summary>How a state machine's state is reduced to a number that members can compare.</summary>
internal static class StateDigest
{
    /// <summary>A log forwarder keeps its state elsewhere, and its members may have started at different entries.</summary>
    public static bool IsAvailable(IStateMachine machine) => machine is ITypedMachine typed
        ? typed.CanDigest
        : machine is not ILogForwarder && ImplementsStateHash(machine.GetType(), typeof(IStateMachine));

    /// <inheritdoc cref="ITypedMachine.DigestAsync"/>
    public static ValueTask<ulong> OfAsync(IStateMachine machine, CancellationToken cancellation) =>
        machine is ITypedMachine typed ? typed.DigestAsync(cancellation) : new(machine.StateHash());

    /// <summary>The value cannot tell: 0 is the default, and also a possible hash.</summary>
    public static bool ImplementsStateHash(Type machine, Type contract)
    {
        // With variance, the class may implement the contract for other type arguments.
        Type implemented = machine.GetInterfaces().First(i => i.Name == contract.Name && i.IsAssignableTo(contract));
        InterfaceMapping map = machine.GetInterfaceMap(implemented);
        int method = Array.FindIndex(map.InterfaceMethods, m => m.Name == nameof(IStateMachine.StateHash));
        return map.TargetMethods[method].DeclaringType != map.InterfaceType;
    }

    /// <summary>Identifies the code behind a digest: class, version, and the assemblies of class, commands, state and runtime.</summary>
    public static uint BuildOf(IStateMachine machine, int version)
    {
        Type type = (machine as ITypedMachine)?.MachineType ?? machine.GetType();
        HashSet<Type> seen = [typeof(StateDigest), typeof(ValueDigest)];
        Visit(type, seen);
        IEnumerable<Guid> modules = seen.Where(t => !IsFramework(t)).Select(t => t.Module.ModuleVersionId).Distinct().Order();
        return Crc32C.Compute(Encoding.UTF8.GetBytes($"{type} {version} {string.Join(' ', modules)}"));
    }

    // Members on different operating systems or runtime patches still run the same application.
    private static bool IsFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Microsoft" or "Akka";

    private static void Visit(Type? type, HashSet<Type> seen)
    {
        // Generic types can expand without end.
        const int MaxTypes = 2000;
        if (type is null || seen.Count >= MaxTypes || !seen.Add(type))
        {
            return;
        }

        IEnumerable<Type?> parts = [type.GetElementType(), .. type.GenericTypeArguments];
        if (!IsFramework(type) && type.Assembly != typeof(StateDigest).Assembly)
        {
            FieldInfo[] fields = type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);
            parts = [.. parts, type.BaseType, .. type.GetInterfaces(), .. fields.Select(f => f.FieldType)];
        }

        foreach (Type? part in parts)
        {
            Visit(part, seen);
        }
    }
}
