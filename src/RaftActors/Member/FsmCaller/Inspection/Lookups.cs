using System.Reflection;
using System.Reflection.Emit;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>Follows a collection through one method's IL, to prove that the method only reads it. Any other use may change it.</summary>
internal sealed class Lookups(List<Instruction> code)
{
    private readonly HashSet<(int At, int Above)> _seen = [];

    /// <summary>Whether the value that this instruction loads is neither changed nor passed on.</summary>
    public static bool OnlyRead(List<Instruction> code, int load) => new Lookups(code).OnlyRead(load + 1, above: 0);

    // The framework's methods that leave a collection as it is.
    private static bool IsLookup(MethodInfo called) => called.DeclaringType!.Namespace switch
    {
        _ when ReachableCode.IsOfApplication(called.DeclaringType) => false,
        "System.Linq" => called.Name is not ("AsEnumerable" or "Cast"),
        "System" or "System.Collections.Generic" or "System.Collections.ObjectModel" =>
            called.ReturnType.Name == typeof(ReadOnlySpan<>).Name
            || called.Name is "get_Item" or "get_Count" or "get_Keys" or "get_Values" or "GetEnumerator" or "TryGetValue"
                or "GetValueOrDefault" or "Contains" or "ContainsKey" or "ContainsValue" or "IndexOf" or "BinarySearch" or "Exists"
                or "Find" or "FindIndex" or "ToArray" or "Join" or "Split" or "Trim",
        _ => false,
    };

    /// <param name="at">The next instruction.</param>
    /// <param name="above">How many values lie on the stack above the collection.</param>
    private bool OnlyRead(int at, int above)
    {
        for (; _seen.Add((at, above)); at++)
        {
            Instruction next = code[at];
            if (next.Pops > above || next.Verb == "switch")
            {
                return IsRead(next);
            }

            above += next.Pushes - next.Pops;
            FlowControl flow = next.Code.FlowControl;
            if (flow is FlowControl.Branch or FlowControl.Cond_Branch && !OnlyRead(code.FindIndex(i => i.Offset == next.Number), above))
            {
                return false;
            }

            if (flow is FlowControl.Branch or FlowControl.Throw)
            {
                break;
            }
        }

        return true;
    }

    private bool IsRead(Instruction use) => use.Verb switch
    {
        "ldlen" or "ldelem" => true,
        "call" or "callvirt" => use.Member is MethodInfo called && IsLookup(called),
        "stloc" => code.Index().Where(other => other.Item.Number == use.Number && other.Item.Verb is "ldloc" or "ldloca")
            .All(load => load.Item.Verb == "ldloc" && OnlyRead(load.Index + 1, above: 0)),
        _ => false,
    };
}
