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
    /// <summary>
    /// The compiled copy function of each state machine class, shared by all members in the process so that each is compiled once.
    /// </summary>
    private static readonly ConcurrentDictionary<Type, Action<object, object>> Copiers = new();

    /// <summary>Copies the writable fields of its first argument to its second. Both are instances of the state machine's class.</summary>
    private readonly Action<object, object> _copy;

    /// <summary>
    /// The values of the state machine's fields before the current command, held in an uninitialized instance of the same class. None of
    /// that instance's code runs.
    /// </summary>
    private readonly object _before;

    /// <summary>
    /// Prepares the undo for a state machine of this class, with an instance that holds the earlier values and whose constructor never
    /// runs.
    /// </summary>
    [SuppressMessage("Usage", "CA1816", Justification = "No constructor has run for the object, so its finalizer must not run either.")]
    public FieldUndo(Type type)
    {
        _copy = Copiers.GetOrAdd(type, CompileCopy);
        _before = RuntimeHelpers.GetUninitializedObject(type);
        GC.SuppressFinalize(_before);
    }

    /// <summary>Saves the values of the state machine's fields before a command, for <see cref="Restore"/>.</summary>
    public void Remember(object machine) => _copy(machine, _before);

    /// <summary>Undoes a command by giving the state machine's fields the values of the last <see cref="Remember"/>.</summary>
    public void Restore(object machine) => _copy(_before, machine);

    /// <summary>
    /// Compiles a function that copies the fields of this class from one instance to another. Read-only fields are left out, since no
    /// command can change them.
    /// </summary>
    private static Action<object, object> CompileCopy(Type type) =>
        InstanceFields.CompileCopy(type, InstanceFields.Of(type).Where(static field => !field.IsInitOnly));
}
