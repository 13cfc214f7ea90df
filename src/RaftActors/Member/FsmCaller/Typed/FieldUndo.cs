using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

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

    /// <summary>Assigns the fields of the first argument to those of the second. The unused parameter makes the delegate faster.</summary>
    private static Action<object, object> CompileCopy(Type owner)
    {
        const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        DynamicMethod method = new(owner.Name, null, [typeof(object), typeof(object), typeof(object)], owner.Module, skipVisibility: true);
        ILGenerator code = method.GetILGenerator();
        OpCode cast = owner.IsValueType ? OpCodes.Unbox : OpCodes.Castclass;
        for (Type? type = owner; type is not null; type = type.BaseType)
        {
            foreach (FieldInfo field in type.GetFields(Own).Where(static field => !field.IsInitOnly))
            {
                code.Emit(OpCodes.Ldarg_2);
                code.Emit(cast, owner);
                code.Emit(OpCodes.Ldarg_1);
                code.Emit(cast, owner);
                code.Emit(OpCodes.Ldfld, field);
                code.Emit(OpCodes.Stfld, field);
            }
        }

        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<Action<object, object>>(owner);
    }
}
