using System.Buffers.Binary;
using RaftActors.Features;

namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// One member with everything a shell does around a core: journal, timers, vote rounds, waiting clients, a state machine. All
/// of it but the journal is lost in a crash.
/// </summary>
internal sealed partial class SimulatedMember : MemberImage
{
    private readonly CoreCluster _cluster;
    private readonly Queue<(LogIndex First, LogIndex Last, IReadOnlyList<EntryBatch> Batches, SnapshotInfo? Restore)> _toApply = new();
    private StreamMembership _membership;
    private readonly Dictionary<long, ClientWrite> _writes = [];
    private readonly Dictionary<long, ClientRead> _reads = [];
    private readonly Dictionary<long, OperatorRequest> _requests = [];
    private readonly HashSet<NodeId> _answered = [];
    private Effect.BeginVoteRound? _round;
    private bool _syncing;

    internal SimulatedMember(CoreCluster cluster, NodeId id, StreamMembership membership)
        : base(cluster, id)
    {
        _cluster = cluster;
        _membership = membership;
        base.Journal = new SimulatedJournal();
        Random = cluster.Random.Fork(1000 + (ulong)id.Value);
        _flow = cluster.Random.Fork(3000 + (ulong)id.Value);
        SimulationProfile profile = cluster.Profile;
        _clockRate = 1 + (profile.Drift * ((2.0 * Random.Below(1001) / 1000) - 1));
        if (profile.Leases)
        {
            // Nothing between the bounds is worse than the bounds.
            _clockRate = profile.Drift > 0.1
                ? (id.Value % 3 == 2 ? 1 - profile.Drift : 1 + profile.Drift)
                : cluster.Random.Fork(4000 + (ulong)id.Value).Pick([1 - profile.Drift, 1 + profile.Drift, _clockRate]);
        }

        _clockSkew = Random.Between(TimeSpan.Zero, profile.Skew);
    }

    /// <summary>The cluster that it is part of.</summary>
    public override CoreCluster Cluster => _cluster;

    /// <summary>This member's own source of randomness.</summary>
    public SimulationRandom Random { get; }

    /// <summary>Its disk.</summary>
    public new SimulatedJournal Journal => (SimulatedJournal)base.Journal;

    /// <summary>Whether it runs.</summary>
    public bool IsUp => Core is not null;

    /// <summary>Whether a forced recovery has permanently excluded it.</summary>
    public bool IsFenced { get; private set; }

    /// <summary>The state machine: the values in the order applied, by index; 0 for entries without a value.</summary>
    public List<ulong> Applied { get; } = [];

    /// <summary>The index of the last entry in <see cref="Applied"/>.</summary>
    internal LogIndex AppliedIndex { get; private set; }

    /// <summary>Whether its state machine has applied more than its disk has.</summary>
    public bool IsAhead => IsUp && AppliedIndex > Journal.DurableIndex;

    /// <summary>How often it crashed when its state machine had applied more than its disk has.</summary>
    public int CrashesAhead { get; private set; }

    /// <summary>How much longer than usual this member's disk takes.</summary>
    public TimeSpan DiskDelay { get; set; }

    /// <summary>The clock that its core sees: it has an origin and a speed of its own.</summary>
    public TimeSpan Clock => _clockSkew + (_cluster.Time.Now * _clockRate);

    /// <summary>Clients of this member that wait.</summary>
    public int Waiting => _writes.Count + _reads.Count + _requests.Count;

    /// <summary>Starts it from what its disk holds.</summary>
    public void Start()
    {
        if (Journal.IsRotten)
        {
            // As the real journal: it does not start, and nothing is repaired.
            _cluster.Recorder?.Add(TraceKind.Note, Id, NodeId.None, "refuses to start: its journal is damaged");
            return;
        }

        Run++;
        DeleteHalfWritten();
        _pausedUntil = TimeSpan.Zero;
        _cluster.Recorder?.Add(TraceKind.Started, Id, NodeId.None, $"(run {Run}, journal of {Journal.Durable.Count} writes)");
        Applied.Clear();
        AppliedIndex = LogIndex.Zero;
        ForgetSessions();
        RaftOptions options = _cluster.Profile.OptionsOf(Id, EditedList ?? _membership, Random.Next()) with
        {
            Incarnation = Random.Fork(40 + (ulong)Run).Next() | 1,
            WaitsForAllFounders = EditedList is not null,
            EpochTerm = Epochs.Begin(_cluster.Date - TimeSpan.FromSeconds(1), Term.Zero, LogIndex.Zero),
            FoundsInEpoch = _cluster.FoundsInEpoch,
        };
        try
        {
            Core = new RaftCore(options, Recovered(options));
        }
        catch (MemberFencedException)
        {
            // It stays down, as often as anybody tries.
            IsFenced = true;
            return;
        }

        Replica = _cluster.Features is { } world ? new(this, world, Core) : null;
        RestoreAfterCrash();
        Take(new RaftInput.Start());
        Replica?.Start();
        if (_cluster.Profile.NodeHeartbeats)
        {
            SendNodeHeartbeats();
        }
    }

    /// <summary>Power fails: everything but the disk is lost, and of that, perhaps, what was not confirmed.</summary>
    public void Crash()
    {
        _cluster.Recorder?.Add(TraceKind.Crashed, Id, NodeId.None, string.Empty);
        Journal.Crash(unsynced => Random.Chance(0.5) ? 0 : Random.Below(unsynced + 1), size => Random.Below(size + 1));
        CrashesAhead += IsAhead ? 1 : 0;
        Core = null;
        Replica = null;
        _machineRequests.Clear();
        _crashAfter = -1;
        _failNextWrite = false;
        _toApply.Clear();
        _appliesMissed = 0;
        ForgetTransfers();
        _round = null;
        _watch = null;
        _syncing = false;
        foreach (ClientWrite write in _writes.Values)
        {
            write.State = WriteState.Unknown;
        }

        foreach (ClientRead read in _reads.Values)
        {
            read.IsAnswered = true;
        }

        foreach (OperatorRequest request in _requests.Values)
        {
            request.IsAnswered = true;
        }

        _writes.Clear();
        _reads.Clear();
        _requests.Clear();
    }

    /// <summary>The disk is replaced by an empty one: the member comes back to join again.</summary>
    public void Wipe()
    {
        LoseJournal();
        _membership = StreamMembership.Empty;
    }

    /// <summary>The disk is replaced by an empty one, and the member comes back as if nothing had happened.</summary>
    public void LoseJournal()
    {
        if (IsUp)
        {
            Crash();
        }

        ReplaceJournal(new SimulatedJournal());
        IsFenced = false;
        _snapshots.Clear();
    }

    /// <summary>The disk is replaced by an old copy of it, and the member does not know.</summary>
    public void PutBack(SimulatedJournal copy)
    {
        if (IsUp)
        {
            Crash();
        }

        ReplaceJournal(copy);
    }

    /// <summary>What it tells an operator who thinks of a recovery.</summary>
    public SurvivorReport Report()
    {
        LogIndex commit = Core!.CommitIndex;
        return new SurvivorReport(Id, Core.LastEntry, Core.TermAt(commit) is { } term ? new EntryId(term, commit) : EntryId.Zero);
    }

    /// <summary>A client writes here.</summary>
    public void Submit(ClientWrite write)
    {
        ProposedEntry[] entries = new ProposedEntry[write.Count];
        for (int i = 0; i < entries.Length; i++)
        {
            byte[] data = new byte[8];
            BinaryPrimitives.WriteUInt64LittleEndian(data, write.FirstValue + (ulong)i);
            entries[i] = new ProposedEntry(EntryKind.Normal, data);
        }

        _writes.Add(write.Ticket, write);
        Take(new RaftInput.Propose(write.Ticket, entries));
    }

    /// <summary>A client reads here.</summary>
    public void Submit(ClientRead read)
    {
        _reads.Add(read.Ticket, read);
        Take(new RaftInput.ReadIndex(read.Ticket) { Lease = _cluster.Profile.Leases && read.Ticket % 3 != 0 });
    }

    /// <summary>An operator asks for something here.</summary>
    public void Submit(OperatorRequest request, RaftInput input)
    {
        _requests.Add(request.Ticket, request);
        Take(input);
    }

    /// <summary>Gives the core an input and carries out what it returns; deferred while the process is paused.</summary>
    public void Take(RaftInput input) => Take(input, TraceKind.Input, NodeId.None, -1);

    internal void Take(RaftInput.Received received, int sent) => Take(received, TraceKind.Delivered, received.From, sent);

    private void Take(RaftInput input, TraceKind kind, NodeId from, int sent)
    {
        if (Core is not { } core)
        {
            return;
        }

        if (IsPaused)
        {
            Later(TimeSpan.Zero, () => Take(input, kind, from, sent));
            return;
        }

        SimulationTrace? trace = _cluster.Recorder;
        trace?.Add(kind, Id, from, input is RaftInput.Received received ? received.Message : input, sent);
        if (input is RaftInput.Received { Message: RequestVoteReply reply } && _round is { } round
            && reply.RequestTerm == round.Request.Term && reply.PreVote == round.Request.PreVote)
        {
            _answered.Add(((RaftInput.Received)input).From);
        }

        // The list is valid until the next step, and carrying out an effect may cause one.
        _cluster.BeginToAct(this);
        IReadOnlyList<Effect> effects = core.Step(Clock, input);
        foreach (Effect effect in effects.Count == 0 ? [] : effects.ToArray())
        {
            if (_crashAfter >= 0 && _crashAfter-- == 0)
            {
                _cluster.Crash(this);
                return;
            }

            if (effect is not Effect.Send)
            {
                trace?.Add(TraceKind.Effect, Id, NodeId.None, effect);
            }

            _cluster.TellEffect(this, effect);
            CarryOut(effect);
            _cluster.BeginToAct(this);
        }

        // A crash while an effect was carried out ends the step.
        if (Core == core)
        {
            _cluster.TellStepped(this);
            Replica?.OnStepped(input);
        }
    }

    /// <summary>Lets something happen later by the member's own clock, unless it crashes before.</summary>
    internal void Later(TimeSpan delay, Action action)
    {
        int run = Run;
        TimeSpan wait = delay / _clockRate;
        if (IsPaused)
        {
            wait = TimeSpan.FromTicks(Math.Max(wait.Ticks, (_pausedUntil - _cluster.Time.Now).Ticks));
        }

        _cluster.Time.In(wait, Act);

        void Act()
        {
            if (run != Run || !IsUp)
            {
                return;
            }

            if (IsPaused)
            {
                _cluster.Time.In(_pausedUntil - _cluster.Time.Now, Act);
                return;
            }

            _cluster.BeginToAct(this);
            action();
        }
    }

    private void CarryOut(Effect effect)
    {
        Replica?.OnEffect(effect);
        if (effect is Effect.RoleChanged change && HasSessions)
        {
            LeadOrFollowSessions(change);
        }

        switch (effect)
        {
            case Effect.Persist persist:
                Journal.Write(persist.Mark, persist.Event);
                SyncSoon();
                break;
            case Effect.Send send:
                _cluster.Deliver(Id, send.To, send.Message);
                break;
            case Effect.StartTimer start:
                Later(start.After, () => Take(new RaftInput.TimerElapsed(start.Timer, start.Generation)));
                break;
            case Effect.BeginVoteRound round:
                _round = round;
                _answered.Clear();
                AskForVotes(round);
                break;
            case Effect.Quiesced quiesced:
                Watch(quiesced);
                break;
            case Effect.Resumed:
                _watch = null;
                break;
            case Effect.EndVoteRound:
                _round = null;
                break;
            case Effect.Commit commit:
                QueueApply(commit.First, commit.Last, commit.Batches, null);
                break;
            case Effect.ReadEntries read:
                ReadFromJournal(read);
                break;
            case Effect.RoleChanged { Role: not Role.Leader }:
                GiveUpWrites();
                _sending.Clear();
                break;
            case Effect.ProposalAccepted { Ticket: not 0 } accepted:
                _writes[accepted.Ticket].First = accepted.First;
                _writes[accepted.Ticket].State = WriteState.Accepted;
                break;
            case Effect.ProposalRefused { Ticket: not 0 } refused:
                _writes.Remove(refused.Ticket, out ClientWrite? write);
                write!.State = WriteState.Refused;
                write.Refusal = refused.Refusal;
                break;
            case Effect.ChangeAccepted accepted when accepted.Ticket != 0:
                Answer(accepted.Ticket, accepted);
                break;
            case Effect.ChangeRefused refused when refused.Ticket != 0:
                Answer(refused.Ticket, refused);
                break;
            case Effect.RecoveryDone done:
                Answer(done.Ticket, done);
                break;
            case Effect.RecoveryRefused refused:
                Answer(refused.Ticket, refused);
                break;
            case Effect.Fenced:
                Crash();
                IsFenced = true;
                break;
            case Effect.CommittedEntryDisputed disputed:
                throw new InvariantBrokenException($"member {Id} is asked to take back what is committed: {disputed.Reason}");
            case Effect.TransferEnded ended when ended.Ticket != 0:
                Answer(ended.Ticket, ended);
                break;
            case Effect.PauseAnswered answered:
                Answer(answered.Ticket, answered);
                break;
            case Effect.ReadReady ready:
                AnswerRead(ready.Ticket, ready.Index);
                break;
            case Effect.ReadRefused refused:
                AnswerRead(refused.Ticket, null);
                break;
            default:
                CarryOutSnapshot(effect);
                break;
        }
    }

    private void SyncSoon()
    {
        if (_syncing)
        {
            return;
        }

        _syncing = true;
        TimeSpan takes = Random.Between(_cluster.Profile.MinDisk, _cluster.Profile.MaxDisk) + DiskDelay;
        Later(takes, () =>
        {
            _syncing = false;
            if (_failNextWrite || IsDiskFull)
            {
                // A failed write is final: the member stops, and nothing that waited for it leaves.
                _cluster.Crash(this);
                return;
            }

            JournalMark durable = Journal.Sync();
            DeleteFromJournalSoon();
            LogIndex snapshot = Core!.Snapshot?.Last.Index ?? LogIndex.Zero;
            Take(new RaftInput.Durable(durable));
            Replica?.OnDurable(snapshot);
            FinishSnapshot();
        });
    }

    private void AskForVotes(Effect.BeginVoteRound round)
    {
        if (!ReferenceEquals(_round, round))
        {
            return;
        }

        foreach (NodeId peer in round.Peers)
        {
            if (!_answered.Contains(peer))
            {
                _cluster.Deliver(Id, peer, round.Request);
            }
        }

        Later(SimulationProfile.HeartbeatInterval, () => AskForVotes(round));
    }

    private void QueueApply(LogIndex first, LogIndex last, IReadOnlyList<EntryBatch> batches, SnapshotInfo? restore)
    {
        _queuedApplies++;
        _toApply.Enqueue((first, last, batches, restore));
        Later(Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(1)) + ApplyDelay, Apply);
    }

    private void Apply()
    {
        if (Hangs)
        {
            _appliesMissed++;
            return;
        }

        bool hadStopped = HasStopped;
        if (!TryApplyFeatures())
        {
            return;
        }

        (LogIndex first, LogIndex last, IReadOnlyList<EntryBatch> batches, SnapshotInfo? restore) = _toApply.Dequeue();
        if (hadStopped)
        {
            GiveUpWrites();
            return;
        }

        if (restore is not null)
        {
            Restore(restore.Last);
            Replica?.Step(new StateReplaced());
        }

        last = Replica?.Application.AppliedIndex ?? last;
        foreach (EntryBatch batch in batches)
        {
            foreach (LogEntry entry in batch)
            {
                if (entry.Id.Index >= first && entry.Id.Index <= last)
                {
                    Applied.Add(ApplyOne(entry));
                    AppliedIndex = entry.Id.Index;
                }
            }
        }

        foreach (ClientWrite write in _writes.Values.Where(w => w.State == WriteState.Accepted && w.Last <= last).ToArray())
        {
            write.State = WriteState.Acknowledged;
            _writes.Remove(write.Ticket);
            if (!write.ConcernsSession)
            {
                _cluster.TellAcknowledged(this, write);
            }
        }

        if (HasSessions)
        {
            ArmClock();
        }

        Replica?.Report();
        Take(new RaftInput.Applied(last));
        Replica?.ReportFailure();
        if (_cluster.Profile.CommitNoticesAfterApply)
        {
            Take(new RaftInput.TellCommits());
        }

        SnapshotWhenDue();
    }

    private void GiveUpWrites()
    {
        foreach (ClientWrite write in _writes.Values.Where(w => w.State == WriteState.Accepted).ToArray())
        {
            write.State = WriteState.Unknown;
            _writes.Remove(write.Ticket);
        }
    }

    private void Answer(long ticket, Effect answer)
    {
        if (!_requests.Remove(ticket, out OperatorRequest? request))
        {
            throw new InvariantBrokenException($"member {Id} answered request {ticket} twice, or one that was never made");
        }

        request.IsAnswered = true;
        request.Answer = answer;
    }

    private void AnswerRead(long ticket, LogIndex? index)
    {
        if (!_reads.Remove(ticket, out ClientRead? read))
        {
            throw new InvariantBrokenException($"member {Id} answered read {ticket} twice, or one that was never asked");
        }

        read.IsAnswered = true;
        read.Index = index;
    }
}
