using System.Reflection;
using System.Reflection.Emit;
using RaftActors.Internal.Members.FsmCaller.Inspection;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>A method's instructions, and which of them takes the value that another has pushed. Each is named by its index.</summary>
internal sealed class MethodFlow
{
    private readonly List<int[][]> _operands = [];
    private readonly List<(int From, int To)> _jumps = [];
    private readonly ILookup<int, (int At, int Operand)> _uses;

    public MethodFlow(MethodBase method)
    {
        Code = Read(method);
        Dictionary<int, int[][]> stackAt = [];
        int[][] stack = [];
        bool fallsThrough = true;
        foreach ((int at, Instruction next) in Code.Index())
        {
            if (!fallsThrough && !stackAt.ContainsKey(at))
            {
                // An exception handler, a case of a switch or the body of a loop begins here.
                _jumps.Add((-1, at));
            }

            stack = Merge(fallsThrough ? stack : [], stackAt.GetValueOrDefault(at, []));
            int kept = next.Verb == "dup" ? stack.Length : Math.Max(0, stack.Length - next.Pops);
            _operands.Add(stack[kept..]);
            stack = [.. stack[..kept], .. next.Verb == "dup" ? stack.TakeLast(1) : Enumerable.Repeat<int[]>([at], next.Pushes)];
            if (next.Code.OperandType is OperandType.InlineBrTarget or OperandType.ShortInlineBrTarget)
            {
                int to = Code.FindIndex(target => target.Offset == next.Number);
                _jumps.Add((at, to));
                stackAt[to] = Merge(stack, stackAt.GetValueOrDefault(to, []));
            }

            fallsThrough = next.Code.FlowControl is not (FlowControl.Branch or FlowControl.Return or FlowControl.Throw);
        }

        _uses = (from user in _operands.Index()
                 from operand in user.Item.Index()
                 from load in operand.Item
                 select (Load: load, Use: (user.Index, operand.Index))).ToLookup(static u => u.Load, static u => u.Use);
    }

    public List<Instruction> Code { get; }

    public IEnumerable<int> IndexesOf(Func<Instruction, bool> matches) => Enumerable.Range(0, Code.Count).Where(at => matches(Code[at]));

    /// <summary>The instructions that may have pushed an operand. The receiver of a call is operand 0.</summary>
    public int[] OriginsOf(int at, int operand) => _operands[at].ElementAtOrDefault(operand) ?? [];

    public IEnumerable<(int At, int Operand)> UsesOf(int load) => _uses[load];

    /// <summary>The loads of a variable or an argument that may see what an instruction has written to it.</summary>
    public IEnumerable<int> LoadsAfter(int write, Instruction variable) =>
        AccessesOf(variable).Where(load => !Overwrites(load) && Reaches(write, load));

    /// <summary>The stores whose value the load of a variable may see.</summary>
    public IEnumerable<int> StoresBefore(int load) =>
        AccessesOf(Code[load]).Where(store => Code[store].Verb is "stloc" or "starg" && Reaches(store, load));

    /// <summary>Whether it is the whole right side of a <c>??</c>.</summary>
    public bool IsFallback(int at) => at > 3 && Code[(at - 3)..at] is [{ Verb: "dup" }, { Verb: "brtrue" }, { Verb: "pop" }]
        && _jumps.Contains((at - 2, at + 1));

    private static int[][] Merge(int[][] one, int[][] other) =>
        one is [] ? other : [.. one.Select((origins, slot) => origins.Union(other.ElementAtOrDefault(slot) ?? []).ToArray())];

    private static List<Instruction> Read(MethodBase method)
    {
        try
        {
            Type[] ofType = method.DeclaringType!.GetGenericArguments();
            Type[] ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
            return Instruction.AllOf(method).ConvertAll(next => next.Verb is "castclass" or "isinst"
                ? next with { Member = method.Module.ResolveType(next.Number, ofType, ofMethod) }
                : next);
        }
        catch (Exception e) when (e is IOException or TypeLoadException or MissingMemberException or ArgumentException)
        {
            // It names something that is not deployed, so it cannot run either.
            return [];
        }
    }

    private IEnumerable<int> AccessesOf(Instruction variable) => IndexesOf(other => other.Number == variable.Number
        && (variable.Verb is "ldloc" or "ldloca" or "stloc"
            ? other.Verb is "ldloc" or "ldloca" or "stloc"
            : other.Verb is "ldarg" or "ldarga" or "starg"));

    private bool Overwrites(int at) => Code[at].Verb is "stloc" or "starg" || (Code[at].Verb == "ldloca"
        && UsesOf(at).ToArray() is [(var user, 0)] && Code[user] is { Verb: "initobj" } or { Verb: "call", Member: ConstructorInfo });

    // The compiler uses one variable for unrelated temporary values. So a write is hidden if every path to the load overwrites it.
    private bool Reaches(int write, int load)
    {
        int last = AccessesOf(Code[load])
            .LastOrDefault(at => at < load && Overwrites(at) && UsesOf(at).All(use => use.At < load), -1);
        return last < 0 || (last <= write && write <= load)
            || _jumps.Exists(jump => jump.To > last && jump.To <= load && (jump.From < last || jump.From > load));
    }
}
