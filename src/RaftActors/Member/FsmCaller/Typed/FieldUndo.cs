using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// Undoes a command of a state machine whose fields hold only immutable values, by giving the fields their earlier values. That takes the
/// same time for a state of any size. Any other state in memory needs a <see cref="StateRewind"/>.
/// </summary>
internal sealed class FieldUndo
{
    private static readonly ConcurrentDictionary<Type, Action<object, object>> Copiers = new();

    private readonly Action<object, object> _copy;

    // An instance of the same class that only holds the values. None of its code runs.
    private readonly object _before;

    [SuppressMessage("Usage", "CA1816", Justification = "No constructor has run for the object, so its finalizer must not run either.")]
    public FieldUndo(Type type)
    {
        (_copy, _before) = (Copiers.GetOrAdd(type, CompileCopy), RuntimeHelpers.GetUninitializedObject(type));
        GC.SuppressFinalize(_before);
    }

    public void Remember(object machine) => _copy(machine, _before);

    public void Restore(object machine) => _copy(_before, machine);

    private static Action<object, object> CompileCopy(Type type) =>
        InstanceFields.CompileCopy(type, InstanceFields.Of(type).Where(static field => !field.IsInitOnly));
}
