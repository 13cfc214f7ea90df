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
}
