using RaftActors.Features.Answers;
using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Versions;

namespace RaftActors.Features;

/// <summary>What the features of one member share: what they may read, and the queue of their effects.</summary>
internal sealed class FeatureContext : EffectQueue
{
    private string? _restartReason;
    private bool _isRestarting;

    /// <param name="raft">The member's Raft core.</param>
    /// <param name="options">The stream's settings.</param>
    /// <param name="machine">Its state machine.</param>
    /// <param name="build">The build that it runs.</param>
    /// <param name="recovered">The rules in its journal.</param>
    /// <param name="conditions">Those at the start.</param>
    public FeatureContext(
        RaftCore raft, FeatureOptions options, MachineTraits machine, OwnBuild build, RuleEntries recovered, Conditions conditions)
    {
        (Raft, Options, Machine, Build, Rules, Conditions) = (raft, options, machine, build, recovered, conditions);
        recovered.Attach(raft);
        Peers = new ReplicaPeers(this);
    }

    /// <summary>Only to be read.</summary>
    public RaftCore Raft { get; }

    public FeatureOptions Options { get; }

    public MachineTraits Machine { get; }

    public OwnBuild Build { get; }

    public RuleEntries Rules { get; }

    /// <summary>The named readers, shared with whatever compacts the log. By default, no position counts as lost.</summary>
    public HeldPositions Readers { get; init; } = new(static _ => true);

    public MigrationHistory Migrations { get; init; } = new();

    /// <summary>Null for a host whose calls always return.</summary>
    public IRunningCommand? Running { get; init; }

    public IAnswerGate Answers { get; init; } = new AnswerGate();

    /// <summary>Returns a fresh secret for the random numbers of an entry. The default of 0 means none.</summary>
    public Func<UInt128> NewSeed { get; init; } = static () => 0;

    public ReplicaPeers Peers { get; }

    public List<Feature> Features { get; } = [];

    public Conditions Conditions { get; set; }

    public TimeSpan Now => Conditions.Now;

    public NodeId Self => Raft.Options.Self;

    public bool Leads => Raft.Role == Role.Leader;

    /// <summary>Why the state must not be served or saved; null while it may.</summary>
    public string? Failure { get; set; }

    /// <summary>Null while entries are applied, which they also are to a state that is only in doubt.</summary>
    public ApplyStopped? Stopped { get; private set; }

    public T Get<T>()
        where T : Feature
    {
        foreach (Feature feature in Features)
        {
            if (feature is T found)
            {
                return found;
            }
        }

        throw new InvalidOperationException($"{typeof(T).Name} has to be registered before the features that use it.");
    }

    /// <summary>On the leader: the seed for a command that is appended now; 0 if it cannot draw, or a member may not read seeds.</summary>
    public UInt128 SeedForCommand(bool isOperatorSql = false) =>
        (Machine.NeedsSeeds || isOperatorSql) && Rules.AtEnd.Format >= LogRules.SeededFormat ? NewSeed() : 0;

    public void AskMachine(MachineRequest request) => Emit(new FeatureEffect.AskMachine(request));

    /// <summary>On the leader. The result is an <see cref="AppendEnded"/>, which is a refusal within a step of the Raft core.</summary>
    public void Append(object by, params IReadOnlyList<ProposedEntry> entries) => Emit(new FeatureEffect.Append(by, entries));

    /// <summary>While set, a follower takes entries although its backlog is full, because only a later entry lets it continue.</summary>
    public void AwaitLog(bool awaits) => Emit(new FeatureEffect.StepRaft(new RaftInput.Applied(Raft.AppliedIndex) { AwaitsLog = awaits }));

    /// <summary>The node restarts with a new state machine as soon as no feature delays that.</summary>
    public void Restart(string reason) => _restartReason ??= reason;

    public void RestartIfDue()
    {
        if (_restartReason is not null && !_isRestarting && !Features.Exists(static feature => feature.DelaysRestart))
        {
            _isRestarting = true;
            Emit(new FeatureEffect.Restart(_restartReason));
        }
    }

    /// <summary>Updates what is shared, before the features see the input.</summary>
    public void Observe(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                Peers.Forget();
                break;
            case PeerSeen seen when Leads:
                Peers.OnSeen(seen);
                break;
            case RulesApplied applied:
                Rules.OnApplied(applied.Index, applied.Rules);
                break;
            case ApplyStopped stopped:
                (Stopped, Failure) = (stopped, stopped.Reason);
                break;
        }
    }
}
