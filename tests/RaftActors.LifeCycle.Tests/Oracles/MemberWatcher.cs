using RaftActors.Internal.Members;
using RaftActors.TestKit.Invariants;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>
/// Keeps the image of one member in step with its core. A write counts as durable only if the simulated disk has its bytes, so the
/// invariants about votes, acknowledgements and commits hold of the disks, whether or not the power fails.
/// </summary>
internal sealed class MemberWatcher(StreamMirror mirror, NodeId id, string persistenceId, Machine machine, JournalFiles files)
    : ICoreWatcher
{
    private const string NotSynced = "a write is not on the disk";

    private readonly MemberImage _image = mirror.ImageOf(id);
    private readonly Queue<Effect.Persist> _unconfirmed = [];
    private readonly Dictionary<long, (long AskedAt, LogIndex MustSee, bool MayUseLease)> _reads = [];
    private RaftInput? _input;

    // When, by the count of the stream's inputs, it has last had a message of a leader.
    private long _heardAt;

    /// <summary>It is a tenant's replica that the catalog has started as a founder.</summary>
    public bool FoundsTenant { get; init; }

    public bool IsRunning => !machine.IsKilled;

    private string Name => $"{mirror.Name} on node {id}";

    public void OnStarted(RaftCore core)
    {
        if (!IsRunning)
        {
            return;
        }

        bool isSameDisk = _image.Core?.Incarnation == core.Incarnation;
        JournalImage before = _image.Journal;
        Effect.Persist[] inDoubt = [.. mirror.Members.GetValueOrDefault(id)?._unconfirmed ?? []];
        bool hasLostEntries = !isSameDisk && before.DurableIndex > LogIndex.Zero;
        ThrowUnless(!(FoundsTenant && hasLostEntries), "a tenant is founded again", () => $"{Name} had {before.DurableIndex} entries");
        _image.ReplaceJournal(JournalImage.RecoveredBy(core));
        _image.MirrorStart(core);

        // The answer of its previous process may still be on its way to the leader.
        _heardAt = mirror.Members.GetValueOrDefault(id)?._heardAt ?? 0;
        mirror.Members[id] = this;
        mirror.Inherited = mirror.Committed == LogIndex.Zero ? LogIndex.Max(mirror.Inherited, core.LastEntry.Index) : mirror.Inherited;
        _unconfirmed.Clear();
        _reads.Clear();
        if (isSameDisk)
        {
            VerifyRecovery(before, [.. inDoubt.Select(write => write.Event)]);
        }
    }

    public void OnInput(RaftCore core, RaftInput input)
    {
        _input = input;
        switch (IsOf(core) ? input : null)
        {
            case RaftInput.Durable durable:
                Confirm(durable.Mark);
                break;
            case RaftInput.ReadIndex read:
                _reads[read.Ticket] = (++mirror.Inputs, mirror.Committed, read.Lease && core.Options.LeaseReads);
                break;
            case RaftInput.Received { Message: AppendEntries or InstallSnapshot }:
                _heardAt = ++mirror.Inputs;
                break;
        }
    }

    public void OnEffect(RaftCore core, Effect effect)
    {
        if (!IsOf(core))
        {
            return;
        }

        switch (effect)
        {
            case Effect.Persist write:
                _unconfirmed.Enqueue(write);
                VerifyWrite(core, write.Event);
                break;
            case Effect.ReadReady ready when _reads.Remove(ready.Ticket, out var read) && mirror.Counts(core):
                ThrowUnless(ready.Index >= read.MustSee, "stale read", () => $"{Name} may read at {ready.Index}, before {read.MustSee}");
                VerifyLeadership(core, read.MayUseLease ? 0 : read.AskedAt);
                break;
            case Effect.ReadRefused refused:
                _reads.Remove(refused.Ticket);
                break;
        }

        mirror.Check((_image, effect), static (cores, what) => cores.TellEffect(what._image, what.effect));
    }

    public void OnSession(in LogEntry entry, SessionVerdict verdict)
    {
        bool repeatsUnseen = verdict.Decision == SessionDecision.Duplicate && verdict.Result!.Id.Index <= mirror.Inherited;
        if (IsRunning && mirror.Members.GetValueOrDefault(id) == this && !repeatsUnseen)
        {
            mirror.Check((_image, entry, verdict), static (cores, what) => cores.TellSession(what._image, what.entry, what.verdict));
        }
    }

    public void OnStepped(RaftCore core)
    {
        if (IsOf(core))
        {
            mirror.RecordCommitOf(core);
            mirror.Check(_image, static (cores, image) => cores.TellStepped(image));
        }
    }

    private bool IsOf(RaftCore core) => IsRunning && _image.Core == core;

    private void Confirm(JournalMark mark)
    {
        RaftEvent? newest = null;
        while (_unconfirmed.TryPeek(out Effect.Persist? write) && write.Mark <= mark)
        {
            _image.Journal.Store(newest = _unconfirmed.Dequeue().Event);
        }

        // A later compaction may have deleted it already.
        bool isThere = newest is null || files.Has(persistenceId, newest) || _unconfirmed.Any(write => write.Event is LogCompacted);
        ThrowUnless(isThere, NotSynced, () => $"{Name} is told that {newest} is durable");
    }

    private void VerifyWrite(RaftCore core, RaftEvent fact)
    {
        if (fact is EntriesAppended appended && appended.Batch.FirstIndex <= _image.Journal.DurableIndex)
        {
            mirror.Truncated.Add(id);
        }

        if (fact is LogCompacted compacted && files.UnsyncedPartOf(persistenceId, compacted.Snapshot.Last.Index) is { } file)
        {
            ThrowUnless(false, NotSynced, () => $"{Name} drops its log for {file}");
        }

        // The image takes each start for another disk, and so forgets the votes before it.
        TermState stored = _image.Journal.DurableTerm;
        bool votesAgain = fact is TermState state && (state.Generation, state.Term) == (stored.Generation, stored.Term)
            && !stored.VotedFor.IsNone && state.VotedFor != stored.VotedFor;
        ThrowUnless(!votesAgain, nameof(VotesAreDurableAndUnique), () => $"{Name} has stored {stored}, and writes {fact}");
        if (fact is TermState { VotedFor.IsNone: false } vote && _input is RaftInput.Received { Message: RequestVote request } received
            && received.From == vote.VotedFor)
        {
            (EntryId theirs, EntryId own) = (request.LastEntry, core.LastEntry);
            bool isUpToDate = theirs.Term > own.Term || (theirs.Term == own.Term && theirs.Index >= own.Index);
            ThrowUnless(isUpToDate, "a vote for an older log", () => $"{Name} has {own}, and votes for {theirs}");
        }
    }

    /// <summary>A leader answers a read only when a majority has heard of it since. Otherwise it might have a successor.</summary>
    private void VerifyLeadership(RaftCore core, long askedAt)
    {
        if (core is { Role: Role.Leader, Membership: { IsJoint: false, Voters: var voters } })
        {
            int followers = voters.Count(voter => voter == id || mirror.Members.GetValueOrDefault(voter)?._heardAt >= askedAt);
            ThrowUnless(followers > voters.Length / 2, "a read without a quorum", () => $"{Name} has reached {followers} voters");
        }
    }

    /// <summary>A start finds all that was confirmed, and what else it finds is synced by now.</summary>
    private void VerifyRecovery(JournalImage before, RaftEvent[] inDoubt)
    {
        JournalImage now = _image.Journal;
        (TermState had, TermState has) = (before.DurableTerm, now.DurableTerm);
        bool keepsVote = has.Generation > had.Generation || has.Term > had.Term
            || (has.Term == had.Term && (had.VotedFor.IsNone || has.VotedFor == had.VotedFor));
        ThrowUnless(keepsVote, "a restart loses a confirmed write", () => $"{Name} had {had}, and starts with {has}");

        // A write that was under way may have replaced the end of the log.
        LogIndex kept = inDoubt.Select(KeptBy).Append(before.DurableIndex).Min();
        bool keepsLog = kept == LogIndex.Zero || now.Holds(kept, before.DurableTermAt(kept)!.Value) || before.Holds(kept, Term.Zero);
        ThrowUnless(keepsLog, "a restart loses a confirmed write", () => $"{Name} had entry {kept}, and ends at {now.DurableIndex}");

        if (inDoubt.LastOrDefault(IsLastRecovered) is { } found && !inDoubt.Any(fact => fact is LogCompacted))
        {
            ThrowUnless(files.Has(persistenceId, found), NotSynced, () => $"{Name} starts with {found}");
        }

        bool IsLastRecovered(RaftEvent fact) => fact is EntriesAppended { Batch.LastId: var last } && last == _image.Core!.LastEntry;

        LogIndex KeptBy(RaftEvent fact) => fact switch
        {
            EntriesAppended appended => appended.Batch.FirstIndex.Previous,
            RecoveryForced forced => forced.Batch.FirstIndex.Previous,
            LogCompacted compacted when compacted.Base == compacted.Last => LogIndex.Zero,
            _ => before.DurableIndex,
        };
    }
}
