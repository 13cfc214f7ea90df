using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using RaftActors.Features.Comparison;
using RaftActors.Features.Migrations;
using RaftActors.Features.Skips;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Tests.Shared;
using static RaftActors.Internal.Members.FsmCaller.ApplyState;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>Tries every transition in every mode that can be reached, and compares the result with the invariants and the manual.</summary>
[Trait("Tier", "Quick")]
public sealed class ApplyModeSpec
{
    private static readonly CommandFailure Command = Blank<CommandFailure>();
    private static readonly MigrationAttempt Attempt = new(2, new(EntryId.Zero, Seed: 0));
    private static readonly Exception Cause = new InvalidOperationException();

    private static readonly (string Name, Func<ApplyMode, ApplyMode> Make)[] Transitions =
    [
        (nameof(ApplyMode.BeginLoad), mode => mode.BeginLoad()),
        (nameof(ApplyMode.EndLoad), mode => mode.EndLoad()),
        (nameof(ApplyMode.Pause), mode => mode.Pause(Command)),
        (nameof(ApplyMode.Skip), mode => mode.Skip()),
        (nameof(ApplyMode.BeginRewind), mode => mode.BeginRewind()),
        (nameof(ApplyMode.EndRewind), mode => mode.EndRewind()),
        (nameof(ApplyMode.BeginMigration), mode => mode.BeginMigration(Attempt, changesMemory: false)),
        (nameof(ApplyMode.BeginMigration), mode => mode.BeginMigration(Attempt, changesMemory: true)),
        (nameof(ApplyMode.AwaitRaise), mode => mode.AwaitRaise()),
        (nameof(ApplyMode.KeepMigration), mode => mode.KeepMigration()),
        (nameof(ApplyMode.EndRaise), mode => mode.EndRaise()),
        (nameof(ApplyMode.DiscardMigration), mode => mode.DiscardMigration()),
        (nameof(ApplyMode.AwaitRestart), mode => mode.AwaitRestart()),
        (nameof(ApplyMode.Fail), mode => mode.Fail(Cause)),
    ];

    private static readonly object[] Messages =
    [
        Blank<ApplyRuns>(), Blank<RunReads>(), Blank<CaptureSnapshot>(), Blank<RestoreSnapshot>(), Blank<RoleNotice>(), Blank<HashAt>(),
        Blank<BeginMigration>(), Blank<UndoMigration>(), Blank<EndPause>(), Blank<ReplayFromSnapshot>(), Blank<ReplayEntries>(),
        Blank<CheckStore>(), Blank<CompleteStatus>(), Blank<ShutdownStateMachine>(),
    ];

    private readonly List<ApplyMode> _modes = [ApplyMode.Initial];
    private readonly List<(ApplyMode From, string Name, ApplyMode To)> _legal = [];
    private readonly string _manual = File.ReadAllText(Path.Combine(Repository.Root, "docs", "internals", "apply-path.md"));

    public ApplyModeSpec()
    {
        for (int i = 0; i < _modes.Count; i++)
        {
            foreach ((string name, Func<ApplyMode, ApplyMode> make) in Transitions)
            {
                try
                {
                    ApplyMode next = make(_modes[i]);
                    _legal.Add((_modes[i], name, next));
                    _modes.AddRange(_modes.Contains(next) ? [] : [next]);
                }
                catch (InvariantViolationException)
                {
                    // The comparison with the diagram shows whether it should have been legal.
                }
            }
        }
    }

    [Fact]
    public void Every_transition_must_be_tried_and_every_state_reached()
    {
        IEnumerable<string> declared = typeof(ApplyMode).GetMethods(BindingFlags.Public | BindingFlags.Instance)
            .Where(method => method.ReturnType == typeof(ApplyMode) && !method.IsDefined(typeof(CompilerGeneratedAttribute)))
            .Select(method => method.Name);

        Assert.Equal(declared.Order(), Transitions.Select(transition => transition.Name).Distinct().Order());
        Assert.Equal(Enum.GetValues<ApplyState>(), _modes.Select(mode => mode.State).Distinct().Order());
    }

    [Fact]
    public void The_diagram_must_show_exactly_the_legal_transitions()
    {
        string[] live = [.. Enum.GetNames<ApplyState>().Except([nameof(Failed)])];
        IEnumerable<string> drawn =
            from arrow in Regex.Matches(_manual, @"^  (\w+) --> (\w+: \w+)", RegexOptions.Multiline)
            from state in arrow.Groups[1].Value == "Any" ? live : [arrow.Groups[1].Value]
            select $"{state} --> {arrow.Groups[2].Value}";

        Assert.Equal(
            drawn.Order(),
            _legal.Where(t => t.From.State != Failed).Select(t => $"{t.From.State} --> {t.To.State}: {t.Name}").Distinct().Order());
        Assert.Contains($"[*] --> {ApplyMode.Initial.State}", _manual, StringComparison.Ordinal);
        Assert.All(Enum.GetNames<ApplyState>(), state => Assert.Contains($"\n| `{state}` |", _manual, StringComparison.Ordinal));
    }

    [Fact]
    public void An_illegal_transition_must_be_named_with_the_state() => Assert.Equal(
        "EndLoad is not a transition of the apply path in the state Applying.",
        Assert.Throws<InvariantViolationException>(ApplyMode.Initial.EndLoad).Message);

    [Fact]
    public void A_mode_must_hold_the_data_of_its_state_and_no_other() => Assert.All(_modes, mode =>
    {
        Assert.Same(mode.State is Paused ? Command : null, mode.Command);
        Assert.Same(mode.State is Migrating or AwaitingRaise or UndoingMigration or AwaitingRestart ? Attempt : null, mode.Migration);
        Assert.Same(mode.State is Failed ? Cause : null, mode.Failure);
    });

    [Fact]
    public void Memory_must_stay_ahead_until_the_raise_or_a_rewind() => Assert.All(_legal.Where(t => t.To.State != Migrating), t =>
        Assert.Equal(t.From.IsMemoryAhead && t.To.State is AwaitingRaise or Raising or AwaitingRestart, t.To.IsMemoryAhead));

    [Fact]
    public void A_state_that_may_be_half_changed_must_be_neither_read_nor_applied_to() => Assert.All(_modes, mode =>
    {
        Assert.Equal(mode.State is Applying, mode.MayRead);
        Assert.Equal(mode.State is Applying or Raising, mode.MayApply);
    });

    [Fact]
    public void A_mode_must_take_only_the_messages_that_it_can_handle() => Assert.All(_modes, mode => Assert.Equal(
        mode.State switch
        {
            Applying or Failed => string.Join(' ', Messages.Select(message => message.GetType().Name)),
            Paused => "EndPause CompleteStatus ShutdownStateMachine",
            Rewinding or UndoingMigration => "ReplayFromSnapshot ReplayEntries CompleteStatus ShutdownStateMachine",
            AwaitingRaise => "ApplyRuns RestoreSnapshot RoleNotice UndoMigration CompleteStatus ShutdownStateMachine",
            AwaitingRestart => "CompleteStatus ShutdownStateMachine",
            _ => string.Empty,
        },
        string.Join(' ', Messages.Where(mode.Takes).Select(message => message.GetType().Name))));

    [Fact]
    public void A_failed_mode_must_ignore_every_transition_and_keep_its_first_cause()
    {
        ApplyMode failed = ApplyMode.Initial.Fail(new InvalidDataException());

        Assert.All(Transitions, transition => Assert.Same(failed, transition.Make(failed)));
    }

    // The mode looks only at the types of messages, and only stores a failed command.
    private static T Blank<T>() => (T)RuntimeHelpers.GetUninitializedObject(typeof(T));
}
