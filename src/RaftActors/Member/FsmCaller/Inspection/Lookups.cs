using System.Reflection;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>Proves that a method only reads a collection. Any use that is not known to be a lookup may change it.</summary>
internal static class Lookups
{
    /// <summary>Whether the value that this instruction loads is neither changed nor passed on.</summary>
    public static bool OnlyRead(MethodFlow flow, int load) => OnlyRead(flow, load, visited: []);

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

    private static bool OnlyRead(MethodFlow flow, int load, HashSet<int> visited) =>
        !visited.Add(load) || flow.UsesOf(load).All(use => IsRead(flow, flow.Code[use.At], visited));

    private static bool IsRead(MethodFlow flow, Instruction use, HashSet<int> visited) => use.Verb switch
    {
        "ldlen" or "ldelem" => true,
        "call" or "callvirt" => use.Member is MethodInfo called && IsLookup(called),

        // A proof takes every load of the variable, also one that seems to follow another store.
        "stloc" => flow.AccessesOf(use).Where(access => flow.Code[access].Verb != "stloc")
            .All(load => flow.Code[load].Verb == "ldloc" && OnlyRead(flow, load, visited)),
        _ => false,
    };
}
