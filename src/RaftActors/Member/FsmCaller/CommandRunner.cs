using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Commands;
using RaftActors.Features.Machines;
using RaftActors.Features.Skips;
using RaftActors.Features.Timers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Applies committed entries, and answers their clients. It is a part of the <see cref="MachineCaller"/>, and runs in its mailbox. Every
/// command reaches the state machine in <see cref="CallStateMachine"/>.
/// </summary>
internal sealed class CommandRunner(
    CallerContext context, GuardedMachine machine, MachineFeatures features, AppliedSessions sessions, StoredState stored,
    QueryRunner queries, bool publishesCommits)
{
    /// <summary>
    /// The last entry that the state holds after the state machine has declared the following ones as not applied (a rollback); null if it
    /// has not. The clients of later entries can then be told for certain that those were not applied.
    /// </summary>
    private LogIndex? _rolledBackTo;

    /// <summary>
    /// Rebuilds a state in memory from an earlier state and the log, after a failed command or a migration may have half changed it.
    /// </summary>
    public StateRewind Rewind => field ??= new(context, machine);

    /// <summary>Detects and holds an entry that kills the process repeatedly. Null on a node that records no crashes.</summary>
    private CrashGuard? Crashes => context.Self.Crashes;

    /// <summary>
    /// Applies newly committed ranges of entries (runs), and answers their clients. A state on disk begins a transaction for them, or
    /// continues the one that it holds open.
    /// </summary>
    public void Apply(IReadOnlyList<ApplyRun> runs)
    {
        stored.ContinueBatch();
        Continue(runs, machine.Applied);
    }

    /// <summary>
    /// Ends the pause at a command that threw, now that the decision has arrived. If the command is skipped, applying resumes after it; a
    /// state in memory that the handler may have half changed is rebuilt first. Otherwise the state machine stops. Does nothing if applying
    /// is not paused.
    /// </summary>
    public void EndPause(EndPause end)
    {
        (bool isSkipped, string reason) = end;
        if (machine.Mode.Command is not { Run.From: var entry } failure)
        {
            return;
        }

        if (isSkipped)
        {
            failure.Reason = reason;
            failure.DecidedAt = context.Clock.Now;
            FailureLogLines.Skipped(context.Log, failure.Cause, context.Id, context.NodeId, entry, reason);
            RaftMeter.CommandFailed(context.Link);
        }
        else
        {
            StopAt(failure, end);
        }

        bool mayBeHalfChanged = isSkipped && machine is { Store: null, Typed.FailedIn: ApplyStage.Handling };
        if (mayBeHalfChanged)
        {
            Rewind.Begin(() => ResumeAfterSkip(failure, end));
        }
        else
        {
            machine.Enter(machine.Mode.Skip());
            ResumeAfterSkip(failure, end);
        }
    }

    /// <summary>
    /// Runs one entry on a stopped state machine as a trial, to show an operator whether it fails like the entry that stopped it. Nothing
    /// is committed or answered. <paramref name="wasBegun"/> is true if the session table has recorded the entry already.
    /// </summary>
    public TrialResult Try(EntryRun entry, bool wasBegun)
    {
        ApplyRun single = new(entry.Batch, entry.From, entry.To, null);
        SessionPass? pass = null;
        try
        {
            using IDisposable? mark = Crashes?.WatchTrial(new EntryId(entry.Batch.Term, entry.From));

            // The session table is not asked again about a command that it has recorded, because it would report a duplicate.
            CommittedEntries? entries = AdmitCommands(single, asksSessions: !wasBegun, ref pass, out _);
            CallStateMachine(entries);
            return TrialResult.Passes;
        }
        catch (Exception e)
        {
            return e.GetType() == machine.Mode.Failure!.GetType() ? TrialResult.FailsAlike : TrialResult.FailsOtherwise;
        }
        finally
        {
            pass?.Complete(single);
        }
    }

    /// <summary>
    /// Applies runs within the store's open transaction, and ends that unless applying has paused or failed. It then reports the progress
    /// since the applied index <paramref name="before"/>, and runs the reads that have become due.
    /// </summary>
    public void Continue(IReadOnlyList<ApplyRun> runs, LogIndex before)
    {
        for (int i = 0; i < runs.Count; i++)
        {
            ApplyOrPostpone(runs[i]);
        }

        if (machine.Replays.NeedsRewind && !machine.HasFailed)
        {
            ContinueAfterRewind(runs, before);
            return;
        }

        if (machine.Mode.MayApply)
        {
            stored.EndBatch();
        }

        if (machine.Applied != before)
        {
            PublishApplied(before.Next);
        }

        if (machine.Mode.Command is { } pausedAt)
        {
            ReportPause(pausedAt);
        }
        else
        {
            queries.OnBatchEnded();
        }
    }

    /// <summary>
    /// Applies a run as far as possible. If the state machine has failed, the clients that still wait are told so. If applying is paused at
    /// a command that threw, the entries after the interrupted call are kept for the end of the pause.
    /// </summary>
    private void ApplyOrPostpone(ApplyRun run)
    {
        ApplyInParts(run);
        if (machine.HasFailed)
        {
            run.Abandon("the entry is committed, but the state machine failed and its result is unknown", _rolledBackTo);
        }
        else if (machine.Mode.Command is { } failure && failure.Run.To < run.To)
        {
            failure.Later.Add(run with { From = LogIndex.Max(run.From, failure.Run.To.Next) });
        }
    }

    /// <summary>Tells the node that applying is paused at a command that threw, so that the leader can decide whether to skip it.</summary>
    private void ReportPause(CommandFailure pausedAt)
    {
        context.Link.Status.CommandThrewAt = context.Clock.Now;
        features.State.Post(new CommandThrew(pausedAt.Run.From, pausedAt.Reason));
        features.Report();
    }

    /// <summary>
    /// Stops the state machine at a command that threw and that the leader does not skip. A member whose state machine runs only SQL also
    /// asks for a copy of another member's state, even if none is known to have applied the command yet, because it may learn that only
    /// later. Until then it counts as failed, so that an operator can skip the entry.
    /// </summary>
    private void StopAt(CommandFailure failure, EndPause end)
    {
        LogIndex entry = failure.Run.From;
        ApplyRun suspect = failure.Run with { To = entry };
        string error = machine.Explain(failure.Cause);
        StopCause? cause = features.State.Traits.RunsOnlySql ? StopCause.SqlNotApplied : null;
        if (cause is not null && end.IsAppliedElsewhere)
        {
            FailureLogLines.FetchesState(context.Log, context.Id, context.NodeId, entry, error);
            string why = $"this member cannot apply entry {entry}, and fetches the state as soon as one that has applied it leads: {error}";
            machine.Stop(StreamHealth.CatchingUp, why, failure.Cause, suspect, stopCause: cause);
        }
        else
        {
            string why = $"applying the entries {entry} to {entry} failed: {error} (not skipped, because {end.Reason})";
            machine.Stop(StreamHealth.Failed, why, failure.Cause, suspect, stopCause: cause);
        }
    }

    /// <summary>
    /// Rebuilds the state in a new object by replaying the log (a rewind), which the <see cref="ReplayGuard"/> has asked for to verify an
    /// earlier replay. Afterwards it applies those entries of <paramref name="runs"/> that are not applied yet.
    /// </summary>
    private void ContinueAfterRewind(IReadOnlyList<ApplyRun> runs, LogIndex before)
    {
        LogIndex next = machine.Applied.Next;
        ApplyRun[] rest = [.. runs.Where(run => run.To >= next).Select(run => run with { From = LogIndex.Max(run.From, next) })];
        Rewind.Begin(() => Continue(rest, before));
    }

    /// <summary>
    /// Announces that the entries from <paramref name="first"/> to the applied index are applied: to the node, with the changes of the
    /// sessions and features, and to the event stream if the settings ask for that.
    /// </summary>
    private void PublishApplied(LogIndex first)
    {
        sessions.Publish();
        features.Publish();
        context.Link.Status.HasAppliedCommand |= machine.Typed is { HasAppliedCommand: true };
        context.Node.Tell(new RaftInput.Applied(machine.Applied));
        if (publishesCommits)
        {
            context.Events.Publish(new StreamEntriesCommitted(context.Id, context.NodeId, first, machine.Applied));
        }
    }

    /// <summary>
    /// Continues after the pause at a command that threw: answers its client with the failure, and applies the entries after it. If the
    /// state machine has failed instead, the later runs are abandoned.
    /// </summary>
    private void ResumeAfterSkip(CommandFailure failure, EndPause end)
    {
        LogIndex before = machine.Applied;
        if (!machine.HasFailed)
        {
            (ApplyRun run, SessionPass? pass, _) = failure;
            ApplyRun failed = run with { To = run.From };
            CommittedEntry entry = AdmitCommands(failed, asksSessions: false, ref pass, out _)!.First();
            SkippedEntry skipped = new(entry.Index, failure.Reason) { WasRejected = end.WasRejected };
            byte[] reply = EncodeSkipReply(skipped);
            machine.Typed!.Drop(entry, reply);
            KeepTimer(entry, skipped, hasThrownHere: true);
            entry.Reply(reply);
            features.State.Rules.OnSkipped(skipped);
            features.State.Post(new CommandUndone(entry.Data, failure.Reason, failure.Cost + (context.Clock.Now - failure.DecidedAt)));
            CompleteRun(failed, null, pass);
            if (run.From < run.To)
            {
                ApplyPart(run with { From = run.From.Next }, pass, asksSessions: false);
            }

            OnPartApplied();
        }

        Continue(failure.Later, before);
    }

    /// <summary>
    /// Applies a range of committed entries in as few calls of the state machine as possible, until applying pauses or fails. The range is
    /// split where a feature, such as the comparison of states, has to see the state between two entries, where an entry is skipped or
    /// needs its own transaction, and around an entry that is suspected of killing the process. The state machine stops at an entry that
    /// has killed the process too often.
    /// </summary>
    private void ApplyInParts(ApplyRun run)
    {
        for (LogIndex from = run.From; from <= run.To && machine.Mode.MayApply && !machine.Replays.NeedsRewind; from = machine.Applied.Next)
        {
            if (Crashes?.WhyHeld(run, from) is { } held)
            {
                machine.Stop(StreamHealth.Failed, held.Message, held, held.MaySkip ? run with { From = from, To = from } : null);
                return;
            }

            bool needsOwnBatch = stored.NeedsOwnBatch(from);

            // Skipping an entry changes the tables, which has to happen between its neighbors.
            bool mayBeSkipped = run.Skipped is not null && features.State.Tables is not null;
            LogIndex to = needsOwnBatch || mayBeSkipped ? from : features.State.PauseWithin(from, run.To);
            to = Crashes?.EndOfCall(run.Batch, from, to, machine.Typed is not null) ?? to;
            bool isWholeRun = from == run.From && to == run.To && run.Skipped is null;
            ApplyPart(isWholeRun ? run : Slice(run, from, to), null, asksSessions: true);
            OnPartApplied();
            if (needsOwnBatch && machine.Mode.MayApply)
            {
                stored.CommitBatch();
                stored.BeginBatch();
            }
        }

        static ApplyRun Slice(ApplyRun run, LogIndex from, LogIndex to) => run with
        {
            From = from,
            To = to,
            Skipped = Array.FindAll(run.Skipped ?? [], entry => entry.Index >= from && entry.Index <= to) is [_, ..] some ? some : null,
        };
    }

    /// <summary>
    /// Lets the features, such as the comparison of states, look at the state between two calls of the state machine. Does nothing while
    /// applying is paused at a command that threw, because that may have half changed the state.
    /// </summary>
    private void OnPartApplied()
    {
        if (machine.Mode.State is not ApplyState.Paused)
        {
            features.State.OnApplied();
        }
    }

    /// <summary>
    /// Applies a run in one call of the state machine: filters its commands through the sessions and skips, makes the call, and completes
    /// the entries that were applied. When a run is resumed after a skip, <paramref name="asksSessions"/> is false and
    /// <paramref name="pass"/> holds the sessions' earlier decisions.
    /// </summary>
    private void ApplyPart(ApplyRun run, SessionPass? pass, bool asksSessions)
    {
        if (stored.LacksSchema && CountEntries(run).Commands > 0)
        {
            // The log of a state on disk begins with its schema, so this command was written for a state in memory.
            machine.Fail("the log cannot be applied", stored.WrongKindOfState());
            return;
        }

        CommittedEntries? entries;
        bool hasNoOp;
        try
        {
            entries = AdmitCommands(run, asksSessions, ref pass, out hasNoOp);
        }
        catch (RaftActorsException e)
        {
            // This release cannot read a session entry. If it continued, its session table would differ from the other members'.
            machine.Fail($"applying the entries {run.From} to {run.To} failed", e);
            return;
        }

        entries = WithoutSkipped(entries, run);
        if (TryMakeCalls(run, entries, pass, hasNoOp))
        {
            CompleteRun(run, entries, pass);
        }
        else if (entries?.RolledBackFrom is not null)
        {
            RollBack(run, entries, pass);
        }
        else if (machine.Mode.Command is { } failure)
        {
            CompleteBefore(failure.Run.From, run, pass);
        }
    }

    /// <summary>
    /// Returns the commands of a run that the state machine gets, without those that the sessions withhold, such as duplicates; null if
    /// there are none. With <paramref name="asksSessions"/>, it consults the session table if the run concerns it, and stores the decisions
    /// in <paramref name="pass"/>.
    /// </summary>
    private CommittedEntries? AdmitCommands(ApplyRun run, bool asksSessions, ref SessionPass? pass, out bool hasNoOp)
    {
        (int commands, hasNoOp, bool concernsSessions) = CountEntries(run);
        if (asksSessions && concernsSessions)
        {
            pass = sessions.Begin(run);
        }

        if (pass is not null)
        {
            return pass.Admitted(run, commands);
        }

        return commands == 0 ? null : new CommittedEntries(run.Batch, run.From, run.To, commands, run.Results, run.Batch.FirstIndex);
    }

    /// <summary>
    /// Removes the commands that the log says to skip; null if none remains. Each gets a reply, which its session stores, so that a retry
    /// is not applied either.
    /// </summary>
    private CommittedEntries? WithoutSkipped(CommittedEntries? entries, ApplyRun run)
    {
        foreach (SkippedEntry skipped in run.Skipped ?? [])
        {
            LogIndex index = skipped.Index;
            byte[] reply = EncodeSkipReply(skipped);
            if (machine.Typed is { } typed && entries?.First == index && typed.Skip(entries.First(), reply))
            {
                KeepTimer(entries.First(), skipped, hasThrownHere: false);
            }

            entries = entries?.Without(index, reply);
            features.State.Rules.OnSkipped(skipped);
        }

        return entries;
    }

    /// <summary>Keeps the timer that has fired a skipped entry, if the command has thrown, so that the next build can fire it.</summary>
    private void KeepTimer(in CommittedEntry entry, SkippedEntry skipped, bool hasThrownHere)
    {
        if (skipped.KeepsTimerUnder(features.Rules) && CommandEnvelope.TryRead(entry.Data) is { Kind: EnvelopeKind.Timer } fired)
        {
            features.State.Tables!.Get<TimerTable>().KeepFailed(fired, hasThrownHere);
        }
    }

    /// <summary>
    /// Encodes the reply to a skipped command: its failure if it threw, or a rejection if an operator skipped it. A byte state machine has
    /// no format for either, so its reply is empty.
    /// </summary>
    private byte[] EncodeSkipReply(SkippedEntry skipped)
    {
        if (machine.Typed is null)
        {
            return [];
        }

        return skipped.Failure is { } failure
            ? ObjectCodec.EncodeRefusal(RefusalCode.CommandFailed, failure)
            : ObjectCodec.EncodeRejection($"An operator has skipped entry {skipped.Index}.");
    }

    /// <summary>
    /// Makes a run's calls to the state machine: its commands, the start of leadership after a no-op, and a committed membership. Returns
    /// false if the state machine rolled entries back, or if applying has paused at a command that threw or has failed.
    /// </summary>
    private bool TryMakeCalls(ApplyRun run, CommittedEntries? entries, SessionPass? pass, bool hasNoOp)
    {
        TimeSpan begin = context.Clock.Now;
        try
        {
            using (entries is null ? null : Crashes?.Watch(run, entries, machine.Typed is not null))
            {
                CallStateMachine(entries);
            }

            if (entries?.RolledBackFrom is not null)
            {
                return false;
            }

            // No-ops may carry rules, such as a version raise. A member that cannot follow them stops.
            if (hasNoOp && !features.State.Rules.TryApply(run.Batch))
            {
                return false;
            }

            // A new state on disk is not told that it leads before it has its schema. The entry with the schema is a no-op too.
            if (hasNoOp && !stored.LacksSchema)
            {
                machine.Leadership.Begin(machine.Instance, run.Batch.Term);
            }

            if (run.Batch.IsMembership)
            {
                NotifyMembership(run);
            }

            return true;
        }
        catch (Exception) when (entries?.RolledBackFrom is not null && !machine.Calls.IsAbandoned)
        {
            // The state machine called RollBackFrom before it threw, so the caller treats this as a rollback.
            return false;
        }
        catch (Exception e)
        {
            if (entries?.FailedAt is { } entry && MayBeSkipped(e))
            {
                string reason = $"the command threw {CommandFailure.Summarize(e, machine.Explain(e))}";
                CommandFailure failure = new(run with { From = entry }, pass, e) { Reason = reason, Cost = context.Clock.Now - begin };
                machine.Enter(machine.Mode.Pause(failure));
                return false;
            }

            ApplyRun suspects = entries?.FailedAt is { } at ? run with { From = at, To = at } : run;
            machine.Fail($"applying the entries {suspects.From} to {suspects.To} failed", e, suspects);
            return false;
        }
    }

    /// <summary>
    /// True if an exception only pauses applying, so that the leader can skip the command. That requires skips to be enabled, and the
    /// exception to come from decoding or handling a typed command, and not from this member's store or the runtime.
    /// </summary>
    private bool MayBeSkipped(Exception cause)
    {
        // Entries under typed format 0 are from data of release 0.2.0, and members of 0.7.0 skip none of those either.
        bool areSkipsEnabled = !context.Link.Settings.StopOnException && features.Rules.Format > 0;
        if (!areSkipsEnabled || machine.Typed is not { FailedIn: not ApplyStage.None })
        {
            return false;
        }

        return machine.Store?.Failure is null && !CommandFailure.IsTroubleOfMember(cause) && !machine.Calls.IsAbandoned;
    }

    /// <summary>
    /// Calls the state machine's <c>Apply</c> with these commands and the effective version, under the watch for calls that hang. Does
    /// nothing if <paramref name="entries"/> is null, which means that there are no commands.
    /// </summary>
    private void CallStateMachine(CommittedEntries? entries)
    {
        if (entries is not null)
        {
            entries.EffectiveVersion = features.Rules.Version;
            using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Command, entries);
            machine.Instance.Apply(entries);
            entries.IsOver = true;
        }
    }

    /// <summary>
    /// Finishes a run that was applied: tells the observer, advances the applied index, stores the results in the sessions, and answers the
    /// waiting clients.
    /// </summary>
    private void CompleteRun(ApplyRun run, CommittedEntries? entries, SessionPass? pass)
    {
        if (entries is not null && machine.Observer.OnApplied(entries, machine.Leadership.IsOwn(run.Batch)) is var (missed, cause))
        {
            StopAtMissed(missed, cause, run, pass);
            return;
        }

        // The first batch of an epoch also covers the indexes that the epoch skips.
        LogIndex first = run.From == run.Batch.FirstEntryIndex ? run.Batch.FirstIndex : run.From;
        Invariant.That(machine.Applied < run.From && first <= machine.Applied.Next, $"Entry {run.From} has followed {machine.Applied}.");
        machine.Applied = run.To;
        stored.OnApplied(run.Batch);
        Crashes?.OnApplied(new EntryId(run.Batch.Term, run.To));
        if (pass is not null)
        {
            sessions.Complete(pass, run, features.State.Tables);
        }

        entries?.IsAnswered = true;
        if (run.Waiters is not null)
        {
            features.State.PublishUrgent();
            features.Report();
        }

        context.Self.Answers.Give(run, pass, context.Link.Gate.Clients);
    }

    /// <summary>
    /// Stops the state machine at an entry for which an <see cref="IEntryReceiver"/> threw. The applied index stays before that entry, and
    /// a stopped state is never saved, so the log keeps the entry for the next start.
    /// </summary>
    private void StopAtMissed(LogIndex entry, Exception cause, ApplyRun run, SessionPass? pass)
    {
        CompleteBefore(entry, run, pass);

        // Any state machine but a forwarder has applied the whole run already.
        bool isExact = machine.Instance is ILogForwarder;
        _rolledBackTo = isExact ? entry.Previous : null;
        ApplyRun suspect = run with { From = entry, To = entry };
        machine.Fail($"applying the entries {entry} to {entry} failed in a callback", cause, suspect, isExact);
    }

    /// <summary>
    /// Handles a state machine that has called <c>RollBack</c>: completes the entries before the rollback, and stops the state machine. The
    /// other entries stay committed, but this member does not apply them.
    /// </summary>
    private void RollBack(ApplyRun run, CommittedEntries entries, SessionPass? pass)
    {
        LogIndex cut = entries.RolledBackFrom!.Value;
        CompleteBefore(cut, run, pass);
        _rolledBackTo = cut.Previous;
        string reason = $"the state machine rolled back the entries from {cut} on";
        run.Abandon($"{reason}: {entries.RollbackError!.Message}", _rolledBackTo);
        machine.Fail(reason, entries.RollbackError, run with { From = cut, To = entries.FailedAt ?? run.To }, isExact: true);
    }

    /// <summary>
    /// Completes the entries before the index <paramref name="cut"/>, at which a call of the state machine threw or rolled back. Those were
    /// applied, so the applied index advances and their clients are answered. Does nothing if there are none.
    /// </summary>
    private void CompleteBefore(LogIndex cut, ApplyRun run, SessionPass? pass)
    {
        if (cut > run.From)
        {
            ApplyRun kept = run with { To = cut.Previous };
            CommittedEntries? admitted = AdmitCommands(kept, asksSessions: false, ref pass, out _);
            CommittedEntries? applied = WithoutSkipped(admitted, kept);
            CompleteRun(kept, applied, pass);
        }
    }

    /// <summary>Reports the membership that a run has committed to the state machine, the observer and the event stream.</summary>
    private void NotifyMembership(ApplyRun run)
    {
        if (!MembershipCodec.TryDecode(run.Batch[run.From].Data.Span, out StreamMembership? membership))
        {
            return;
        }

        machine.Instance.OnMembershipCommitted(membership, run.From);
        machine.Observer.Call(o => o.OnMembershipCommitted(membership, run.From));
        context.Events.Publish(new StreamMembershipCommitted(context.Id, context.NodeId, membership, run.From));
    }

    /// <summary>
    /// Counts the application's commands in a run, and finds out whether it has a no-op, or an entry that concerns a session.
    /// </summary>
    private static (int Commands, bool HasNoOp, bool ConcernsSessions) CountEntries(ApplyRun run)
    {
        int commands = 0;
        bool hasNoOp = false;
        bool concernsSessions = false;
        foreach (LogEntry entry in run.Batch)
        {
            if (entry.Id.Index >= run.From && entry.Id.Index <= run.To)
            {
                commands += entry.Kind == EntryKind.Normal ? 1 : 0;
                hasNoOp |= entry.Kind == EntryKind.NoOp;
                concernsSessions |= SessionPass.Concerns(entry);
            }
        }

        return (commands, hasNoOp, concernsSessions);
    }
}
