using System.Reflection;
using System.Reflection.Emit;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>One field of an object or of a boxed struct.</summary>
internal delegate ref T FieldOf<T>(object owner);

/// <summary>Reads and writes fields without boxing or reflection.</summary>
internal static class FieldAccess
{
    // Expression trees cannot assign a read-only field. The unused first parameter makes the delegate a closed one, which is faster.
    public static FieldOf<T> Compile<T>(FieldInfo field)
    {
        Type owner = field.DeclaringType!;
        DynamicMethod method = new(field.Name, typeof(T).MakeByRefType(), [typeof(object), typeof(object)], owner.Module, true);
        ILGenerator code = method.GetILGenerator();
        code.Emit(OpCodes.Ldarg_1);
        code.Emit(owner.IsValueType ? OpCodes.Unbox : OpCodes.Castclass, owner);
        code.Emit(OpCodes.Ldflda, field);
        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<FieldOf<T>>(field);
    }

    /// <summary>Assigns these fields of the first argument to those of the second.</summary>
    public static Action<object, object> CompileCopy(Type owner, IEnumerable<FieldInfo> fields)
    {
        DynamicMethod method = new(owner.Name, null, [typeof(object), typeof(object), typeof(object)], owner.Module, true);
        ILGenerator code = method.GetILGenerator();
        OpCode cast = owner.IsValueType ? OpCodes.Unbox : OpCodes.Castclass;
        foreach (FieldInfo field in fields)
        {
            code.Emit(OpCodes.Ldarg_2);
            code.Emit(cast, owner);
            code.Emit(OpCodes.Ldarg_1);
            code.Emit(cast, owner);
            code.Emit(OpCodes.Ldfld, field);
            code.Emit(OpCodes.Stfld, field);
        }

        code.Emit(OpCodes.Ret);
        return method.CreateDelegate<Action<object, object>>(owner);
    }
}
