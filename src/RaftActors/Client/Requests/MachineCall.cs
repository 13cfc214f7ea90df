using System.Globalization;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Requests;

/// <summary>A call to a state machine that has not returned yet.</summary>
/// <param name="Kind">What it is for.</param>
/// <param name="Duration">How long it has been running. Each typed command counts as a call of its own.</param>
/// <param name="Entry">The command's index; zero for other calls. For a byte state machine, the last that it has enumerated.</param>
/// <param name="Type">The type of the command or query; null for bytes.</param>
internal readonly record struct MachineCall(MachineCallKind Kind, TimeSpan Duration, LogIndex Entry, Type? Type)
{
    /// <summary>A call that has run for this long is logged, and a member that stops or restarts no longer waits for it.</summary>
    public static readonly TimeSpan HungAfter = TimeSpan.FromSeconds(5);

    /// <summary>Null unless it is a query.</summary>
    public PendingRead? Read { get; init; }

    /// <summary>
    /// What to call a command that may take long, but has come to an end on one node already, such as <c>migration</c>; null for others.
    /// The store's commit of its batch has it too.
    /// </summary>
    public string? LongWork { get; init; }

    /// <summary>It is a query whose answer nobody waits for any more.</summary>
    public bool IsCallerGone => Read is { IsCallerGone: true };

    public bool IsHung => Duration >= HungAfter;

    private string TypeName => Type is null ? string.Empty : $" ({TypeNames.Display(Type)})";

    private string Subject => Kind switch
    {
        MachineCallKind.Command when LongWork is not null => $"the {LongWork} in entry {Entry}",
        MachineCallKind.Command => $"applying entry {Entry}{TypeName}",
        MachineCallKind.Query => $"a query{TypeName}",
        MachineCallKind.Snapshot => "saving or loading a snapshot",
        MachineCallKind.Hash => "hashing the state",
        MachineCallKind.Store => "a call to the state store",
        MachineCallKind.Creation => "creating the state machine",
        MachineCallKind.Migration => nameof(IStateMachine.OnVersionRaised),
        MachineCallKind.Turn => "another stream's call, which has to run apart from this stream's after a crash,",
        _ => "a callback of the state machine",
    };

    /// <summary>For logs and the status. It holds no data of the request.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Subject} has not returned for {Duration.TotalSeconds:0.#} s");
}
