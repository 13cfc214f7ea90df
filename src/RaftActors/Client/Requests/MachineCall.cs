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

    /// <summary>The read that the call answers; null unless the call is a query.</summary>
    public PendingRead? Read { get; init; }

    /// <summary>
    /// The name, such as <c>migration</c>, of a command that may take long but is known to end, because it has ended on one node; null for
    /// other calls. It is also set while the store commits that command's batch.
    /// </summary>
    public string? LongWork { get; init; }

    /// <summary>True if the call is a query whose answer nobody waits for any more.</summary>
    public bool IsCallerGone => Read is { IsCallerGone: true };

    /// <summary>
    /// True if the call has run for so long that it is logged, and that a member that stops or restarts no longer waits for it.
    /// </summary>
    public bool IsHung => Duration >= HungAfter;

    /// <summary>The entry whose command hangs, and may have to be skipped; null for any other call.</summary>
    public LogIndex? HungEntry => this is { Kind: MachineCallKind.Command, LongWork: null, IsHung: true, Entry.Value: > 0 } ? Entry : null;

    /// <summary>The type of the command or query in parentheses, to append to a message; empty if it is not known.</summary>
    private string TypeName => Type is null ? string.Empty : $" ({TypeNames.Display(Type)})";

    /// <summary>Describes the call, as the subject of the sentence in <see cref="ToString"/>.</summary>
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

    /// <summary>Says which call has been running for how long, for logs and the status. The text holds no data of the request.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Subject} has not returned for {Duration.TotalSeconds:0.#} s");
}
