using System.Collections.Concurrent;
using System.Reflection;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>The code that a state machine's handlers may run, with that of the delegates which its object holds. Thread-safe.</summary>
internal sealed class HandlerCode
{
    private const int MaxDepth = 4;

    // The objects of a class usually hold the same delegates, so their code is read only once.
    private static readonly ConcurrentDictionary<Type, HandlerCode> Latest = new();

    private readonly Type _machine;
    private readonly List<(FieldInfo Field, MethodBase Target)> _delegates = [];
    private readonly ConcurrentDictionary<string, ReachableCode> _codes;

    public HandlerCode(object machine)
    {
        _machine = machine.GetType();
        FindDelegates(machine, MaxDepth);
        _codes = Latest.TryGetValue(_machine, out HandlerCode? last) && last._delegates.SequenceEqual(_delegates) ? last._codes : new();
        Latest[_machine] = this;
    }

    public ReachableCode Commands => Of("Apply OnVersionRaised");

    public ReachableCode Queries => Of("Answer Query StateHash");

    public ReachableCode Creation => _codes.GetOrAdd(ConstructorInfo.ConstructorName, _ => new(_machine, Constructors));

    /// <summary>The types of the constructors' parameters.</summary>
    public IEnumerable<Type> Injected => Constructors.SelectMany(static c => c.GetParameters()).Select(static p => p.ParameterType);

    private ConstructorInfo[] Constructors => _machine.GetConstructors(ReachableCode.Declared & ~BindingFlags.Static);

    /// <param name="handlers">The names of methods of this library's interfaces, separated by spaces.</param>
    public ReachableCode Of(string handlers) => _codes.GetOrAdd(handlers, names => new(
        _machine,
        MachineFields.HandlersOf(_machine).Where(h => names.Split(' ').Contains(h.Contract.Name)).Select(static h => h.Method),
        _delegates));

    private void FindDelegates(object? owner, int depth)
    {
        if (owner is null || depth == 0 || !ReachableCode.IsWrittenWith(_machine, owner.GetType()))
        {
            return;
        }

        foreach (FieldInfo field in FieldHash.FieldsOf(owner.GetType()))
        {
            object? value = field.GetValue(owner);
            FindDelegates(value, depth - 1);
            foreach (Delegate one in Containers.DelegatesIn(value))
            {
                _delegates.Add((field, one.Method));
                FindDelegates(one.Target, depth - 1);
            }
        }
    }
}
