using System.Reflection;
using System.Reflection.Emit;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Traces the values of one method through the evaluation stack and the variables: which instruction consumes what another has pushed or
/// stored. All analyses of IL ask this class. Instructions are named by their index in <see cref="Code"/>.
/// </summary>
internal sealed class MethodFlow
{
    /// <summary>The source of a jump that no instruction before its target makes: into an exception handler or the body of a loop.</summary>
    private const int UnknownSource = -1;

    /// <summary>For each instruction and each of its operands, the instructions that may have pushed that operand.</summary>
    private readonly List<int[][]> _operands = [];

    private readonly List<(int From, int To)> _jumps = [];

    /// <summary>The inverse of <see cref="_operands"/>: for each instruction, where its value is consumed.</summary>
    private readonly ILookup<int, (int At, int Operand)> _uses;

    /// <summary>The loads and stores of each local variable and argument, in the order of the code.</summary>
    private readonly ILookup<(bool IsLocal, int Number), int> _accesses;

    public MethodFlow(List<Instruction> code)
    {
        Code = code;
        TraceStack();
        _uses = (from user in _operands.Index()
                 from operand in user.Item.Index()
                 from load in operand.Item
                 select (Load: load, Use: (user.Index, operand.Index))).ToLookup(static u => u.Load, static u => u.Use);
        _accesses = Enumerable.Range(0, Code.Count)
            .Where(at => Code[at].Verb is "ldloc" or "ldloca" or "stloc" or "ldarg" or "ldarga" or "starg")
            .ToLookup(at => VariableOf(Code[at]));
    }

    public List<Instruction> Code { get; }

    /// <summary>For each operand of an instruction, the instructions that may have pushed it.</summary>
    public int[][] OperandsOf(int at) => _operands[at];

    /// <summary>The instructions that may consume the value which an instruction pushes, each with the position of that operand.</summary>
    public IEnumerable<(int At, int Operand)> UsesOf(int load) => _uses[load];

    /// <summary>All loads and stores of the variable or argument that an instruction names.</summary>
    public IEnumerable<int> AccessesOf(Instruction variable) => _accesses[VariableOf(variable)];

    /// <summary>The stores whose value the load of a variable may see.</summary>
    public IEnumerable<int> StoresBefore(int load)
    {
        int? overwrite = OverwriteBefore(load);
        return AccessesOf(Code[load]).Where(store => Code[store].Verb is "stloc" or "starg" && Reaches(store, load, overwrite));
    }

    private static (bool IsLocal, int Number) VariableOf(Instruction access) =>
        (access.Verb is "ldloc" or "ldloca" or "stloc", access.Number);

    /// <summary>Joins the stacks of two paths that meet: each slot may have been pushed on either path.</summary>
    private static int[][] Merge(int[][] one, int[][] other) =>
        one is [] ? other : [.. one.Select((origins, slot) => origins.Union(other.ElementAtOrDefault(slot) ?? []).ToArray())];

    /// <summary>Whether a load may see a write, given the load's <see cref="OverwriteBefore"/>.</summary>
    private static bool Reaches(int write, int load, int? overwrite) => overwrite is null || (overwrite <= write && write <= load);

    /// <summary>Runs the code once from top to bottom, on a stack whose slots hold the instructions that may have pushed them.</summary>
    private void TraceStack()
    {
        Dictionary<int, int> indexByOffset = Code.Index().ToDictionary(static next => next.Item.Offset, static next => next.Index);
        Dictionary<int, int[][]> stackAtTarget = [];
        int[][] stack = [];
        bool fallsThrough = true;
        foreach ((int at, Instruction next) in Code.Index())
        {
            if (!fallsThrough && !stackAtTarget.ContainsKey(at))
            {
                _jumps.Add((UnknownSource, at));
            }

            stack = Merge(fallsThrough ? stack : [], stackAtTarget.GetValueOrDefault(at, []));
            stack = Execute(at, stack);
            foreach (int target in next.Targets.Select(offset => indexByOffset[offset]))
            {
                _jumps.Add((at, target));
                stackAtTarget[target] = Merge(stack, stackAtTarget.GetValueOrDefault(target, []));
            }

            fallsThrough = next.Code.FlowControl is not (FlowControl.Branch or FlowControl.Return or FlowControl.Throw);
        }
    }

    /// <summary>Records the operands of an instruction, and returns the stack after it. A duplicate keeps the origin of its value.</summary>
    private int[][] Execute(int at, int[][] stack)
    {
        Instruction next = Code[at];
        if (next.Verb == "dup")
        {
            _operands.Add([]);
            return [.. stack, .. stack.TakeLast(1)];
        }

        int kept = Math.Max(0, stack.Length - next.Pops);
        _operands.Add(stack[kept..]);
        return [.. stack[..kept], .. Enumerable.Repeat<int[]>([at], next.Pushes)];
    }

    /// <summary>Whether the access replaces the variable's value: by a store, or by initializing a struct through its address.</summary>
    private bool Overwrites(int at) => Code[at].Verb is "stloc" or "starg" || (Code[at].Verb == "ldloca"
        && UsesOf(at).ToArray() is [(var user, 0)] && Code[user] is { Verb: "initobj" } or { Verb: "call", Member: ConstructorInfo });

    /// <summary>
    /// The latest instruction before a load that overwrites its variable, if every path to the load passes it; otherwise null. The
    /// compiler uses one variable for unrelated temporary values, and this keeps them apart.
    /// </summary>
    private int? OverwriteBefore(int load)
    {
        int last = AccessesOf(Code[load]).LastOrDefault(at => at < load && Overwrites(at) && UsesOf(at).All(use => use.At < load), -1);
        bool isBypassed = _jumps.Exists(jump => jump.To > last && jump.To <= load && (jump.From < last || jump.From > load));
        return last < 0 || isBypassed ? null : last;
    }
}
