using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Event;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Typed;
using static RaftActors.Internal.Members.FsmCaller.Inspection.Inspection;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Remembers the first object that a factory has made on this node, so that later ones begin in the same state. They do not by themselves
/// if the state is in a singleton or a static field. The tenants of a catalog have one factory, and so one origin. Thread-safe.
/// </summary>
internal sealed class MachineOrigin
{
    // By actor system, for which its event stream stands, then by factory and class. An origin outlives the streams that use it.
    private static readonly ConditionalWeakTable<EventStream, ConditionalWeakTable<Delegate, ConcurrentDictionary<Type, MachineOrigin>>>
        Origins = [];

    // The members that have used the factory, each with the context of its current run, or with null once that has ended.
    private readonly ConcurrentDictionary<(StreamId, NodeId), CallerContext?> _members = new();
    private readonly SharedFields? _fields;
    private readonly Lock _gate = new();
    private volatile InitialState? _state;
    private volatile bool _hasBegun;
    private bool _hasWarned;

    private MachineOrigin(ITypedMachine first) => _fields = Attempt(() => new SharedFields(first.Application));

    /// <param name="member">A member that starts.</param>
    /// <param name="machine">Its new state machine.</param>
    /// <param name="isFirst">That has become the origin.</param>
    public static MachineOrigin Of(CallerContext member, ITypedMachine machine, out bool isFirst)
    {
        MachineOrigin? made = null;
        MachineOrigin origin = Origins.GetOrCreateValue(member.Events).GetOrCreateValue(member.Link.Definition.StateMachine)
            .GetOrAdd(machine.TypeInUse, _ =>
            {
                made = new(machine);
                made._members[KeyOf(member)] = member;
                return made;
            });
        isFirst = origin == made;
        return origin;
    }

    /// <summary>A member is about to apply or load something. The first one to do so still has the initial state, and saves it.</summary>
    public void Begin(Func<InitialState?> save)
    {
        lock (_gate)
        {
            (_state, _hasBegun) = (_hasBegun ? _state : Attempt(save), true);
        }
    }

    public void Leave(CallerContext member) => _members.TryUpdate(KeyOf(member), null, member);

    /// <summary>Brings a member's new object into the initial state. Returns why that is impossible, or null.</summary>
    /// <param name="member">The member.</param>
    /// <param name="machine">Its state machine.</param>
    /// <param name="unlessLoaded">The reason no longer holds once the object has loaded a snapshot or a copy.</param>
    public string? Reset(CallerContext member, ITypedMachine machine, out bool unlessLoaded)
    {
        unlessLoaded = false;
        object created = machine.Application;
        bool isUsed = IsUsed(created), hasRun = _members.ContainsKey(KeyOf(member));
        string? saved = FindSaved(created, isUsed);
        if (saved is not null && _members.FirstOrDefault(m => m.Key != KeyOf(member) && m.Value is not null).Value is { } other)
        {
            return $"it shares {saved} with stream {other.Link.Definition.Label}";
        }

        _members[KeyOf(member)] = member;

        // Without a shared field, the constructor may be what makes the objects of different streams differ.
        if (_state is not null && (_members.Count == 1 ? isUsed || FindChanged(created) is not null : isUsed && saved is not null))
        {
            _state.LoadInto(created);

            // With a StateHash, Save may return more than the state, such as the time of the call.
            if (machine.OwnHash is null && IsUsed(created) && FindSaved(created, isUsed: true) is { } kept)
            {
                return $"{kept} still holds the state of its predecessor, and Load adds to that instead of replacing it";
            }
        }

        // Only commands leave state behind, and a member that has waited for a rebuild has applied none.
        if (!hasRun || !_hasBegun)
        {
            return null;
        }

        string? changed = FindChanged(created);
        if (changed is null || HasDeclaredState(created))
        {
            string? field = changed ?? Attempt(() => _fields?.FindUnchecked(created));
            if (field is not null && !Interlocked.Exchange(ref _hasWarned, true))
            {
                FailureLogLines.NotRestored(member.Log, member.Id, member.NodeId, field);
            }

            return null;
        }

        string? unsaved = FindChanged(created, loadsState: true);
        unlessLoaded = unsaved is null;
        return $"{unsaved ?? changed} still holds the state of its predecessor";
    }

    /// <inheritdoc cref="SharedFields.WatchMemos"/>
    public Func<string?>? WatchMemos(object machine, bool loadsState) =>
        Attempt(() => _fields?.WatchMemos(machine, loadsState)) is { } find && !HasDeclaredState(machine) ? () => Attempt(find) : null;

    /// <summary>The part of the state that a new object has in common with the one that applies the log; null for none.</summary>
    public string? FindShared(object second)
    {
        bool isUsed = IsUsed(second);
        return FindSaved(second, isUsed) ?? (!isUsed && SavesChanges(second) ? null : FindChanged(second))
            ?? (isUsed ? "what Save returns" : null);
    }

    /// <inheritdoc cref="SharedFields.FindResetByConstructor"/>
    public string? FindResetByConstructor(object machine) => Attempt(() => _fields?.FindResetByConstructor(machine));

    /// <inheritdoc cref="SharedFields.FindSuspect"/>
    public string? FindSuspect(object machine) => Attempt(() => _fields?.FindSuspect(machine));

    /// <inheritdoc cref="SharedFields.MayShare"/>
    public bool MayShare(object machine) => Attempt(() => _fields?.MayShare(machine)) == true;

    /// <inheritdoc cref="SharedFields.HashState"/>
    public Dictionary<string, ulong>? HashFields(object machine, bool onlyIfSmall = false) =>
        Attempt(() => _fields?.HashState(machine, onlyIfSmall));

    /// <inheritdoc cref="SharedFields.FindDifference"/>
    /// <remarks>Without a suspect, the cause is as harmless as a timestamp. Other tenants may change what is shared at any time.</remarks>
    public string? FindDifference(object machine, Dictionary<string, ulong> earlier, bool withShared) =>
        FindSuspect(machine) is null ? null : Attempt(() => _fields?.FindDifference(machine, earlier, withShared && _members.Count == 1));

    private static (StreamId, NodeId) KeyOf(CallerContext member) => (member.Id, member.NodeId);

    // The first object could be saved, so one that cannot is not in the initial state.
    private bool IsUsed(object machine) => _state is not null && !Attempt(() => _state.IsHeldBy(machine));

    // Save says what the state is, and shows that the new object is empty. Whatever else is shared is then no state.
    private bool HasDeclaredState(object created) => SavesChanges(created) && !IsUsed(created);

    private bool SavesChanges(object created) => _state is not null && Attempt(() => _fields?.SavesChanges(created)) == true;

    // Save may return a shared object without reading any of its fields.
    private string? FindSaved(object machine, bool isUsed) =>
        Attempt(() => _fields?.FindSaved(machine, isAssigned: !isUsed)) ?? (isUsed ? FindChanged(machine) : null);

    private string? FindChanged(object machine, bool loadsState = false) => Attempt(() => _fields?.FindChanged(machine, loadsState));
}
