using RaftActors.Features.Migrations;
using RaftActors.Features.Readers;
using RaftActors.Features.Skips;
using RaftActors.Features.Time;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Commands;

/// <summary>
/// Decides whether clients' commands may enter the log now. It keeps out those that some member could not apply, and adds the replicated
/// time to those that need it. The node's command gate calls it for each flush.
/// </summary>
/// <remarks>
/// Clients always encode the current typed format with their own names. The member that takes a command from a client has it converted
/// while a deployment is not finalized, because an earlier build may lead.
/// </remarks>
internal sealed class CommandAdmission(FeatureContext member)
{
    /// <summary>
    /// How far the date of a command's first attempt may be from the leader's time for the command to be accepted. All accepted attempts
    /// are then stamped well within the key retention of each other, so a repetition is recognized.
    /// </summary>
    private static readonly TimeSpan DateTolerance = TimeSpan.FromMinutes(2);

    /// <summary>
    /// The shortest retention of idempotency keys with which dated commands are accepted. It is well above <see cref="DateTolerance"/>, so
    /// that an earlier attempt's key is still known.
    /// </summary>
    private static readonly TimeSpan MinRetentionForDated = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The feature that writes the stream's rules into the log: its state machine version and the format of its typed commands. Commands
    /// wait while a new stream's leader is deciding the first ones.
    /// </summary>
    private readonly VersionRaising _versions = member.Get<VersionRaising>();

    /// <summary>The feature that tells the leader when a follower lacks the rules, and so cannot convert commands.</summary>
    private readonly MissingRules _missing = member.Get<MissingRules>();

    /// <summary>The feature that migrates the members' state to a new version, during which all commands wait.</summary>
    private readonly MigrationRound _migration = member.Get<MigrationRound>();

    /// <summary>The feature that provides the replicated time which a leader stamps on commands.</summary>
    private readonly LeaderTime _time = member.Get<LeaderTime>();

    /// <summary>The feature that decides whether a command that has thrown is skipped. New commands wait for its decision.</summary>
    private readonly FailureJudge _judge = member.Get<FailureJudge>();

    /// <summary>The feature that throttles a command which is sent again and again, and keeps failing.</summary>
    private readonly RepeatedFailures _repeated = member.Get<RepeatedFailures>();

    /// <summary>
    /// The rules at the end of the log, such as the typed format and the state machine's version. They apply to an entry that is appended
    /// now.
    /// </summary>
    public LogRules Rules => member.Rules.AtEnd;

    /// <summary>
    /// The rules (format, version and finalized types) that say into which form commands are rewritten, so that every member can read them
    /// during a deployment: normally <see cref="Rules"/>. A follower that does not have its stream's rules yet, as while a tenant is
    /// founded, takes the cluster's. It cannot leave the conversion to its leader, whose build may be too old to read the command.
    /// </summary>
    public LogRules RulesForConversion
    {
        get
        {
            bool lacksRules = Rules.Format == 0 && !member.Leads;
            return lacksRules && member.Build.RulesInCluster is { Format: > 0 } ofCluster ? ofCluster : Rules;
        }
    }

    /// <summary>True while the state is being migrated. All proposals wait meanwhile, on every member.</summary>
    public bool AwaitsMigration => _migration.HoldsCommands;

    /// <summary>
    /// Decides what happens to the commands that have arrived while a leader is known: they pass as they are, are converted for an earlier
    /// build, or wait. Called at the start of each flush (the handling of one batch of proposals), before the methods for single commands.
    /// </summary>
    /// <param name="conditions">The member's current conditions, which the other methods then use.</param>
    public Intake Begin(Conditions conditions)
    {
        member.Conditions = conditions;
        if (AwaitsMigration || AwaitsFirstRules(conditions))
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

        return member.Leads ? LeadWithoutFormat() : FollowWithoutFormat();
    }

    /// <summary>
    /// On the leader: true if the command needs the replicated time, and has to wait because the leader may not stamp entries yet. Stamps
    /// never fall, so it must first have applied those of earlier leaders.
    /// </summary>
    public bool AwaitsTime(EntryKind kind, ReadOnlySpan<byte> command) =>
        NeedsTime(kind, command) && member.Failure is null && !_time.Prepare();

    /// <summary>
    /// On the leader: true if the command has to wait, until an earlier command that threw is decided, or, for a command that keeps
    /// failing, until it is known how an earlier copy has ended, or whether its idempotency key has a result.
    /// </summary>
    public bool AwaitsOutcome(ReadOnlyMemory<byte> proposal) => _judge.HoldsCommands || _repeated.Holds(proposal);

    /// <summary>
    /// On the leader: explains why a command that has failed repeatedly is not run again for now; null if it may be appended. An admitted
    /// copy of such a command counts as its next trial, unless its idempotency key may already have a result.
    /// </summary>
    public string? WhyNotAgain(ReadOnlyMemory<byte> proposal) => _repeated.Admit(proposal);

    /// <summary>
    /// On the leader: puts a stamp in front of a command that needs the time, replacing a client's date. The stamp has the replicated time
    /// and the flags by which all members apply the command alike, and a fresh seed if the command may draw random numbers. Any other entry
    /// is returned unchanged.
    /// </summary>
    /// <param name="entry">The proposed entry.</param>
    /// <param name="isOperatorSql">True for an operator's SQL, which may draw even if the state machine's own commands cannot.</param>
    public ProposedEntry Stamp(ProposedEntry entry, bool isOperatorSql = false)
    {
        if (!NeedsTime(entry.Kind, entry.Data.Span))
        {
            return entry;
        }

        long now = _time.Now();
        byte flags = CommandEvents.StampFlag(member);
        foreach (Feature feature in member.Features)
        {
            flags |= feature.StampFlags(now, member.Options);
        }

        ReadOnlySpan<byte> proposal = CommandEnvelope.Undated(entry.Data.Span);
        if (proposal.SequenceEqual(CommandEnvelope.KeyExpiry.Span))
        {
            flags |= CommandEnvelope.KeysFull;
        }

        UInt128 seed = member.SeedForCommand(isOperatorSql);
        return entry with { Data = CommandEnvelope.Stamp(proposal, now, flags, member.Options.IdempotencyKeyRetention, seed) };
    }

    /// <summary>
    /// Checks a client's typed command: its envelope must be one that a client may write, its date must be recent, and the version that it
    /// requires must be in effect.
    /// </summary>
    /// <param name="proposal">The bytes that the client has proposed.</param>
    /// <param name="command">The command without its envelope, if it is accepted.</param>
    /// <returns>Why the command must stay out of the log; null if it may be appended.</returns>
    public CommandRefusal? WhyNot(ReadOnlyMemory<byte> proposal, out ReadOnlyMemory<byte> command)
    {
        command = proposal;
        if (CommandEnvelope.IsPresent(proposal.Span))
        {
            if (CommandEnvelope.TryRead(proposal) is not { } envelope || IsOnlyForLeaders(envelope))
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
        int required = CommandVersion.Of(command.Span);
        if (required > 0 && required > Rules.Version)
        {
            return new(
                $"the command requires state machine version {required}, but the effective version is {Rules.Version}. "
                + "It rises when the deployment of the newer version is finalized",
                AwaitsFinalization: true);
        }

        return null;
    }

    /// <summary>
    /// On the leader: true if it can rely on its followers to rewrite the commands that they forward into the form that the finalized build
    /// reads. False without a finalized schema, or if a follower may not know it: it has said that it lacks the rules, has just joined, or
    /// waits for a snapshot. One that has been silent for long forwards nothing, and does not count.
    /// </summary>
    public bool TrustsPeers(Func<NodeId, TimeSpan> heardAt)
    {
        if (Rules.Schema.IsEmpty || _missing.IsReported)
        {
            return false;
        }

        return member.Raft.Peers.All(peer =>
        {
            bool followsLog = peer.Match > LogIndex.Zero && peer.Match >= member.Raft.LogBase.Index;
            return followsLog || member.Now - heardAt(peer.Id) > member.Options.LongestSilence;
        });
    }

    /// <summary>
    /// True for an envelope that a client must not propose: a timer's, or one with a time but no idempotency key. A client may add a date
    /// only to a command with a key.
    /// </summary>
    private static bool IsOnlyForLeaders(in CommandEnvelope envelope) =>
        envelope.Kind == EnvelopeKind.Timer || (envelope.Time is not null && envelope.Kind != EnvelopeKind.Idempotent);

    /// <summary>
    /// True on a leader whose commands must wait for the stream's first rules (the entry with its version and command format): it is still
    /// deciding them for a new stream, or an imported state has not been raised to its first version.
    /// </summary>
    private bool AwaitsFirstRules(Conditions conditions)
    {
        if (!member.Leads)
        {
            return false;
        }

        if (member.Rules.Applied.Format == 0 && _versions.IsFounding)
        {
            return true;
        }

        // An import as version 0 has data, so its first raise is a migration, and no founding.
        return conditions.IsOnDisk && Rules.Version == 0 && member.Raft.Snapshot is not null && member.Failure is null;
    }

    /// <summary>
    /// Decides about typed commands on a leader whose log names no typed format, as with data of release 0.2.0. They wait until the log has
    /// the first format. A leader whose state machine has stopped lets them pass, so that they are refused.
    /// </summary>
    private Intake LeadWithoutFormat()
    {
        if (member.Failure is not null)
        {
            return Intake.Pass;
        }

        _versions.AppendFirstFormat();
        return Intake.Wait;
    }

    /// <summary>
    /// Decides about typed commands on a follower that knows no typed format. They wait while its snapshot, which may have the rules, is
    /// being loaded, and until the leader knows that it lacks them. Then the leader converts them, unless this member knows the cluster's
    /// rules.
    /// </summary>
    private Intake FollowWithoutFormat()
    {
        bool isLoading = member.Failure is null && member.Raft.AppliedIndex < member.Raft.LogBase.Index;
        if (isLoading || _missing.AwaitsLeader())
        {
            return Intake.Wait;
        }

        return RulesForConversion.Format == 0 ? Intake.Pass : Intake.Convert;
    }

    /// <summary>
    /// True if the leader certainly still knows the idempotency key of any earlier attempt of a command with this date, in UTC ticks: keys
    /// are retained long enough, and the date is close to the replicated time.
    /// </summary>
    private bool KeepsKeysOf(long date)
    {
        if (Rules.Format == 0 || member.Failure is not null || member.Options.IdempotencyKeyRetention < MinRetentionForDated)
        {
            return false;
        }

        // The time is known here: with typed format 1 or later, only the leader checks commands, and only after AwaitsTime.
        return Math.Abs(_time.Now() - date) <= DateTolerance.Ticks;
    }

    /// <summary>
    /// True if a command has to be stamped with the replicated time: the state machine uses the time, or the command has an idempotency
    /// key. Only an application's commands are stamped, and only from typed format 1 on.
    /// </summary>
    private bool NeedsTime(EntryKind kind, ReadOnlySpan<byte> command)
    {
        bool usesTime = member.Machine.IsTimed
            || (member.Machine.IsTyped && CommandEnvelope.IsIdempotent(CommandEnvelope.Undated(command)));
        return usesTime && kind == EntryKind.Normal && Rules.Format > 0;
    }
}

/// <summary>What happens to the commands that have arrived.</summary>
internal enum Intake
{
    /// <summary>The commands proceed as they are.</summary>
    Pass,

    /// <summary>
    /// The commands stay queued, in order, until the stream's version and command format are known, or a migration has ended.
    /// </summary>
    Wait,

    /// <summary>
    /// The commands have to be rewritten into the form that every member can read, as <see cref="CommandAdmission.RulesForConversion"/>
    /// says.
    /// </summary>
    Convert,
}

/// <summary>Why a command must stay out of the log.</summary>
/// <param name="Reason">The explanation for the caller.</param>
/// <param name="AwaitsFinalization">
/// True if the command will be accepted once a deployment is finalized. False if it is invalid for good.
/// </param>
internal sealed record CommandRefusal(string Reason, bool AwaitsFinalization);
