namespace RaftActors.Protocol;

/// <summary>Ways to get Raft wrong that have been gone in earnest. One at a time can be switched on in this project's build of the protocol.</summary>
public enum Mutant
{
    /// <summary>The protocol as it is.</summary>
    None,

    /// <summary>A leader counts entries of earlier terms (Raft paper, figure 8).</summary>
    CommitCountsOlderTerms,

    /// <summary>The journal gets the term without the vote.</summary>
    VoteIsNotSaved,

    /// <summary>A follower acknowledges what is not on its disk yet.</summary>
    AcknowledgeBeforeDurable,

    /// <summary>A follower truncates at every append, conflict or not.</summary>
    TruncateOnEveryAppend,

    /// <summary>A follower takes over the leader's commit index, whatever the message has shown to match.</summary>
    CommitWithoutMin,

    /// <summary>A leader answers reads without asking whether it still leads.</summary>
    ReadWithoutQuorum,

    /// <summary>A leader answers reads before it has committed in its term.</summary>
    ReadBeforeOwnCommit,

    /// <summary>A voter prefers the longer log to the newer one.</summary>
    VoteComparesLengthFirst,

    /// <summary>A leader changes the membership before it has committed in its term (the defect of 2015).</summary>
    ChangeBeforeOwnCommit,

    /// <summary>In a joint membership only the new half counts.</summary>
    JointQuorumOfNewHalf,

    /// <summary>A member that installs a snapshot keeps the membership it had.</summary>
    OldMembershipAfterSnapshot,

    /// <summary>Commit and election quorums are whatever the operator says, whether they meet or not.</summary>
    QuorumsNeedNotIntersect,

    /// <summary>A commit does not wait for the required groups.</summary>
    GroupsIgnored,

    /// <summary>Members of different generations hear each other.</summary>
    GenerationsAreMixed,

    /// <summary>Members of different streams hear each other.</summary>
    StreamsAreMixed,

    /// <summary>Snapshots leave out the client sessions.</summary>
    SnapshotWithoutSessions,

    /// <summary>A command of a session is applied although it was applied before.</summary>
    DuplicateIsApplied,

    /// <summary>A session that no longer remembers a command takes it for a new one.</summary>
    OldSerialsAreForgotten,

    /// <summary>A follower that is too busy to take entries acknowledges them all the same.</summary>
    BusyFollowerAcknowledges,

    /// <summary>What comes back from the journal is passed on unseen, replaced entries too.</summary>
    ReplacedEntriesAreServed,

    /// <summary>A member that lost its journal votes and acknowledges as before.</summary>
    LostJournalsCount,

    /// <summary>A lease lasts a whole election timeout by the leader's clock, however wrong that is.</summary>
    LeaseIgnoresDrift,

    /// <summary>A leader keeps its lease although it asked another member to take over leadership.</summary>
    LeaseSurvivesTransfer,

    /// <summary>A follower that takes its leader for dead campaigns while that may hold a lease.</summary>
    CampaignAfterCrashIgnoresLease,

    /// <summary>A follower that takes its leader for dead votes for another while that may hold a lease.</summary>
    VoteAfterCrashIgnoresLease,

    /// <summary>The configured member list is in force at every start, until the log or a snapshot holds a membership.</summary>
    MemberListCountsAtEveryStart,

    /// <summary>Empty nodes found a stream with their list, although a listed node holds it.</summary>
    EmptyNodesFoundWithoutAsking,

    /// <summary>A member starts on the journal of another node.</summary>
    JournalOfAnotherNodeIsUsed,

    /// <summary>With full consensus, a leader commits what every healthy member has, a quorum or not.</summary>
    FullConsensusWithoutQuorum,

    /// <summary>With full consensus, a leader does not wait for the healthy members beyond a quorum.</summary>
    FullConsensusOfQuorum,

    /// <summary>Everybody applies what is committed, on the own disk or not.</summary>
    AppliesBeforeOwnDisk,

    /// <summary>A snapshot goes as far as the state machine, although the log on the own disk does not.</summary>
    SnapshotBeforeOwnDisk,

    /// <summary>A leader counts what is on its way to its own disk as there.</summary>
    LeaderCountsItselfBeforeItsDisk,

    /// <summary>A leader whose state machine has stopped steps down before it has brought another voter up to date.</summary>
    StoppedLeaderStepsDownAtOnce,

    /// <summary>A leader whose state machine hangs keeps leading.</summary>
    SlowLeaderStays,

    /// <summary>Leadership goes to a voter that has the log, however much of it is not applied.</summary>
    TransferIgnoresBacklog,

    /// <summary>A leader that cannot read what a follower needs tries again for ever.</summary>
    UnreadableStorageIsOnlyRetried,

    /// <summary>A leader takes a command that needs a version which is not effective yet.</summary>
    RequiredVersionIsIgnored,

    /// <summary>A deployment is finalized without the nodes that do not answer.</summary>
    FinalizationIgnoresSilentNodes,

    /// <summary>An entry is skipped although a member that does not answer may have applied it.</summary>
    SkipIgnoresSilentMembers,

    /// <summary>A command that throws is skipped although an earlier leader may have acknowledged it.</summary>
    FailureOfOldEntryIsSkipped,

    /// <summary>A former leader acknowledges a command after it has let the others decide without it.</summary>
    BlockedLeaderBreaksItsPromise,

    /// <summary>A leader answers as soon as it has appended a higher limit.</summary>
    AnswersBeforeLimitIsCommitted,

    /// <summary>A former leader gives a withheld answer although the log skips its command.</summary>
    WithheldAnswerIgnoresSkip,

    /// <summary>A command is skipped although a limit allows it to be answered.</summary>
    EntryWithinLimitIsSkipped,

    /// <summary>A limit counts as proof after its leader has lifted it.</summary>
    LiftedLimitStillBinds,

    /// <summary>One leader's limit counts as proof for the leaders of other terms.</summary>
    LimitBindsOtherTerms,

    /// <summary>Commands enter the log between the attempt to migrate and its raise.</summary>
    CommandsPassMigration,

    /// <summary>The leader skips a command that has thrown on no other member.</summary>
    LeaderJudgesFailureAlone,

    /// <summary>A command is skipped although a voter has reported that it applied it.</summary>
    FailureIgnoresVoterThatApplied,

    /// <summary>A member goes on without a failed command before the decision is committed.</summary>
    ResumesBeforeDecisionIsCommitted,

    /// <summary>A member that catches up may apply a failed command before it has the decision.</summary>
    FailureIsCommittedWithoutDecision,

    /// <summary>Members are compared with the leader, not with the majority.</summary>
    LeadersStateIsAlwaysRight,

    /// <summary>The replicated time follows the latest clock of any voter.</summary>
    LatestClockSetsTheTime,

    /// <summary>An entry fires whichever timer has its key.</summary>
    ReplacedTimerFires,

    /// <summary>A member that loads a snapshot forgets the idempotency keys.</summary>
    KeysAreNotRestored,

    /// <summary>A member confirms a reader's position before it knows the reader.</summary>
    HoldIsConfirmedBeforeItIsApplied,

    /// <summary>A snapshot drops the events that a reader has not read yet.</summary>
    EventsIgnoreReaders,

    /// <summary>A rebuild takes the member's own snapshot for the leader's.</summary>
    RebuildEndsWithOwnSnapshot,

    /// <summary>A voter that loses its disk again while it is healed stays a learner.</summary>
    HealingForgetsKind,

    /// <summary>A disk that has been replaced is healed like an empty one.</summary>
    FormerDiskIsHealed,
}

/// <summary>Which mutant is on.</summary>
public static class Mutants
{
    /// <summary>The one that is on; set before the cores are made.</summary>
    public static Mutant Active { get; set; }
}
