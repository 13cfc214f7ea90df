using System.Reflection;
using System.Reflection.Emit;

namespace RaftActors.Internal.Values;

/// <summary>Lists and copies the instance fields of a type, whether they are stored or not.</summary>
internal static class InstanceFields
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The type's own fields, then those of its base classes.</summary>
    public static IEnumerable<FieldInfo> Of(Type? type) => type is null ? [] : type.GetFields(Own).Concat(Of(type.BaseType));

    /// <summary>Assigns these fields of the first argument to those of the second.</summary>
    public static Action<object, object> CompileCopy(Type owner, IEnumerable<FieldInfo> fields)
    {
        // Expression trees cannot assign a read-only field. The unused first parameter makes the delegate a closed one, which is faster.
        DynamicMethod method = new(owner.Name, null, [typeof(object), typeof(object), typeof(object)], owner.Module, skipVisibility: true);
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
