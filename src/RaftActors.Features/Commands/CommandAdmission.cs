using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Skips;
using RaftActors.Features.Time;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Commands;

/// <summary>Keeps commands that some member could not apply out of the log, and stamps those that need the time.</summary>
/// <remarks>
/// Clients always encode the current typed format with their own names. The member that takes a command from a client has it converted
/// while the stream has a member of release 0.2.0, and while a deployment is not finalized, because an earlier build may lead.
/// </remarks>
internal sealed class CommandAdmission(FeatureContext member)
{
    // A dated command is taken only this close to its date. All its attempts are then stamped well within the retention of each other.
    private static readonly TimeSpan DateTolerance = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan MinRetentionForDated = TimeSpan.FromMinutes(10);

    private readonly VersionRaising _versions = member.Get<VersionRaising>();
    private readonly LeaderRelease _leader = member.Get<LeaderRelease>();
    private readonly MigrationRound _migration = member.Get<MigrationRound>();
    private readonly LeaderTime _time = member.Get<LeaderTime>();
    private readonly FailureJudge _judge = member.Get<FailureJudge>();
    private readonly RepeatedFailures _repeated = member.Get<RepeatedFailures>();

    /// <summary>What holds for an entry that is appended now.</summary>
    public LogRules Rules => member.Rules.AtEnd;

    /// <summary>
    /// The rules for which commands are converted. A follower that lacks those of its stream, as while a tenant is founded, takes the
    /// cluster's. It cannot leave the conversion to its leader, whose build may be too old to read the command.
    /// </summary>
    public LogRules RulesForConversion =>
        Rules.Format == 0 && !member.Leads && _leader.IsCurrent && member.Build.RulesInCluster is { Format: > 0 } known ? known : Rules;

    /// <summary>All proposals wait, on every member, because the state is being migrated.</summary>
    public bool AwaitsMigration => _migration.HoldsCommands;

    /// <summary>Begins a pass over the commands that have arrived while a leader is known. The other methods belong to that pass.</summary>
    /// <param name="conditions">The present ones.</param>
    /// <param name="heardAt">When each peer was last heard from.</param>
    public Intake Begin(Conditions conditions, Func<NodeId, TimeSpan> heardAt)
    {
        member.Conditions = conditions;
        if (AwaitsMigration || (member.Leads && member.Rules.Applied.Format == 0 && _versions.IsFounding))
        {
            return Intake.Wait;
        }

        // An import as version 0 has data, so its first raise is a migration, and no founding.
        if (member.Leads && conditions.IsOnDisk && Rules.Version == 0 && member.Raft.Snapshot is not null && member.Failure is null)
        {
            return Intake.Wait;
        }

        if (!member.Machine.IsTyped)
        {
            return Intake.Pass;
        }

        if (Rules.Format > 0)
        {
            return member.Leads ? Intake.Pass : Intake.Convert;
        }

        bool isLoading = member.Failure is null && member.Raft.AppliedIndex < member.Raft.LogBase.Index;
        if (isLoading || (!member.Leads && _leader.AwaitSign(heardAt(member.Raft.Leader))))
        {
            return Intake.Wait;
        }

        return member.Leads || !_leader.IsCurrent || RulesForConversion.Format > 0 ? Intake.Convert : Intake.Pass;
    }

    /// <summary>On the leader: true if the command needs the replicated time, and has to wait until that is known.</summary>
    public bool AwaitsTime(EntryKind kind, ReadOnlySpan<byte> command) =>
        NeedsTime(kind, command) && member.Failure is null && !_time.Prepare();

    /// <summary>On the leader: true if the command has to wait for the outcome of an earlier one that fails.</summary>
    public bool AwaitsOutcome(ReadOnlyMemory<byte> proposal) => _judge.HoldsCommands || _repeated.Holds(proposal);

    /// <inheritdoc cref="RepeatedFailures.Admit"/>
    public string? WhyNotAgain(ReadOnlyMemory<byte> proposal) => _repeated.Admit(proposal);

    /// <summary>The entry as the log gets it.</summary>
    public ProposedEntry Stamp(ProposedEntry entry)
    {
        if (!NeedsTime(entry.Kind, entry.Data.Span))
        {
            return entry;
        }

        (long now, byte flags) = (_time.Now(), CommandEvents.StampFlag(member));
        foreach (Feature feature in member.Features)
        {
            flags |= feature.StampFlags(now, member.Options);
        }

        ReadOnlySpan<byte> proposal = CommandEnvelope.Undated(entry.Data.Span);
        flags |= proposal.SequenceEqual(CommandEnvelope.KeyExpiry.Span) ? CommandEnvelope.KeysFull : (byte)0;
        return entry with { Data = CommandEnvelope.Stamp(proposal, now, flags, member.Options.IdempotencyKeyRetention) };
    }

    /// <summary>Why a client's typed command must stay out of the log; null if it need not.</summary>
    /// <param name="proposal">What the client has proposed.</param>
    /// <param name="command">That without its envelope.</param>
    public CommandRefusal? WhyNot(ReadOnlyMemory<byte> proposal, out ReadOnlyMemory<byte> command)
    {
        command = proposal;
        if (CommandEnvelope.IsPresent(proposal.Span))
        {
            if (CommandEnvelope.TryRead(proposal) is not { Kind: not EnvelopeKind.Timer } envelope
                || envelope is { Time: not null, Kind: not EnvelopeKind.Idempotent })
            {
                return new("the command's envelope is damaged, or is one that only a leader writes", AwaitsFinalization: false);
            }

            if (envelope.Time is { } date && !KeepsKeysOf(date))
            {
                return new("the leader may no longer know the key of an earlier attempt", AwaitsFinalization: false);
            }

            command = envelope.Command;
        }

#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.RequiredVersionIsIgnored)
        {
            return null;
        }

#endif
        return CommandVersion.Of(command.Span) is > 0 and int required && required > Rules.Version
            ? new(
                $"the command requires state machine version {required}, but the effective version is {Rules.Version}. "
                + "It rises when the deployment of the newer version is finalized",
                AwaitsFinalization: true)
            : null;
    }

    /// <summary>
    /// On the leader: true if the members convert what they forward. One that has just joined, or waits for a snapshot, may not know the
    /// finalized schema.
    /// </summary>
    public bool TrustsPeers(Func<NodeId, TimeSpan> heardAt) => !Rules.Schema.IsEmpty && !_leader.WasAsked && member.Raft.Peers.All(peer =>
        (peer.Match > LogIndex.Zero && peer.Match >= member.Raft.LogBase.Index)
        || member.Now - heardAt(peer.Id) > member.Options.LongestSilence);

    // With typed format 1 only the leader asks, after AwaitsTime.
    private bool KeepsKeysOf(long date) => Rules.Format > 0 && member.Failure is null
        && member.Options.IdempotencyKeyRetention >= MinRetentionForDated && Math.Abs(_time.Now() - date) <= DateTolerance.Ticks;

    private bool NeedsTime(EntryKind kind, ReadOnlySpan<byte> command) =>
        (member.Machine.IsTimed || (member.Machine.IsTyped && CommandEnvelope.IsIdempotent(CommandEnvelope.Undated(command))))
        && kind == EntryKind.Normal && Rules.Format > 0;
}

/// <summary>What happens to the commands that have arrived.</summary>
internal enum Intake
{
    Pass,

    /// <summary>They stay queued, in order, until the rules are known or a migration has ended.</summary>
    Wait,

    /// <summary>They have to be rewritten for <see cref="CommandAdmission.RulesForConversion"/>.</summary>
    Convert,
}

/// <summary>A command that does not wait for a finalization is invalid for good.</summary>
internal sealed record CommandRefusal(string Reason, bool AwaitsFinalization);
