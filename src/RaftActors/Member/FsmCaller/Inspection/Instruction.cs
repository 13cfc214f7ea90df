using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.InteropServices;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>One instruction of a compiled method.</summary>
/// <param name="Offset">Where it begins.</param>
/// <param name="Code">What it does.</param>
/// <param name="Member">The field or method that it names.</param>
/// <param name="Number">The number of its variable, or the offset that it branches to.</param>
internal sealed record Instruction(int Offset, OpCode Code, MemberInfo? Member, int Number)
{
    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(static field => (OpCode)field.GetValue(null)!).ToDictionary(static code => code.Value);

    /// <summary>How many values it takes from the stack. A return counts as taking all.</summary>
    public int Pops => Code.StackBehaviourPop switch
    {
        StackBehaviour.Pop0 => 0,
        StackBehaviour.Varpop => Member is MethodBase called
            ? called.GetParameters().Length + (called.IsStatic || Code == OpCodes.Newobj ? 0 : 1)
            : int.MaxValue,
        var values => values.ToString().Split('_').Length,
    };

    public int Pushes => Code.StackBehaviourPush switch
    {
        StackBehaviour.Push0 => 0,
        StackBehaviour.Push1_push1 => 2,
        StackBehaviour.Varpush => Member is MethodInfo called && called.ReturnType != typeof(void) ? 1 : 0,
        _ => 1,
    };

    /// <summary>The offsets that it may jump to: one for a branch, and one for each case of a switch.</summary>
    public int[] Targets { get; private init; } = [];

    /// <summary>Its name without the variant, such as <c>ldloc</c> for <c>ldloc.s</c>.</summary>
    public string Verb => Code.Name!.Split('.')[0];

    public static List<Instruction> AllOf(MethodBase method)
    {
        List<Instruction> all = [];
        byte[] il = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Type[] ofType = method.DeclaringType!.GetGenericArguments(), ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
        for (int offset = 0; offset < il.Length;)
        {
            OpCode code = Codes[il[offset] == OpCodes.Prefix1.Value ? (short)((il[offset] << 8) | il[offset + 1]) : il[offset]];
            int at = offset + code.Size;
            (int size, int number) = code.OperandType switch
            {
                OperandType.InlineNone => (0, code.Name![^1] - '0'),
                OperandType.ShortInlineBrTarget => (1, at + 1 + (sbyte)il[at]),
                OperandType.InlineBrTarget => (4, at + 4 + BitConverter.ToInt32(il, at)),
                OperandType.ShortInlineI or OperandType.ShortInlineVar => (1, il[at]),
                OperandType.InlineVar => (2, BitConverter.ToUInt16(il, at)),
                OperandType.InlineI8 or OperandType.InlineR => (8, 0),
                OperandType.InlineSwitch => (4 + (4 * BitConverter.ToInt32(il, at)), 0),
                _ => (4, BitConverter.ToInt32(il, at)),
            };
            MemberInfo? member = code.OperandType switch
            {
                OperandType.InlineField => method.Module.ResolveField(number, ofType, ofMethod),
                OperandType.InlineMethod => method.Module.ResolveMethod(number, ofType, ofMethod),
                _ => null,
            };
            all.Add(new(offset, code, member, number) { Targets = TargetsOf(code, number, il.AsSpan(at, size), next: at + size) });
            offset = at + size;
        }

        return all;
    }

    private static int[] TargetsOf(OpCode code, int number, ReadOnlySpan<byte> operand, int next)
    {
        if (code.OperandType != OperandType.InlineSwitch)
        {
            return code.OperandType is OperandType.InlineBrTarget or OperandType.ShortInlineBrTarget ? [number] : [];
        }

        // A switch has the count of its cases, and then their distances from the next instruction.
        int[] distances = MemoryMarshal.Cast<byte, int>(operand[sizeof(int)..]).ToArray();
        return Array.ConvertAll(distances, distance => next + distance);
    }
}
