using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Machines;
using RaftActors.Features.Skips;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Applies committed entries, and answers their clients. Every command reaches the state machine in <see cref="Call"/>.</summary>
internal sealed class CommandRunner(
    CallerContext context, GuardedMachine machine, MachineFeatures features, AppliedSessions sessions, StoredState stored,
    QueryRunner queries, bool publishes)
{
    private LogIndex? _rolledBackTo;

    public StateRewind Rewind => field ??= new(context, machine);

    private CrashGuard? Crashes => context.Self.Crashes;

    public void Apply(IReadOnlyList<ApplyRun> runs)
    {
        stored.ContinueBatch();
        Continue(runs, machine.Applied);
    }

    /// <inheritdoc cref="Features.Skips.EndPause"/>
    public void EndPause(EndPause end)
    {
        (bool isSkipped, string reason) = end;
        if (machine.Mode.Command is not { Run.From: var entry } failure)
        {
            return;
        }

        if (isSkipped)
        {
            (failure.Reason, failure.DecidedAt) = (reason, context.Clock.Now);
            FailureLogLines.Skipped(context.Log, failure.Cause, context.Id, context.NodeId, entry, reason);
            RaftMeter.CommandFailed(context.Link);
        }
        else
        {
            StopAt(failure, end);
        }

        if (isSkipped && machine is { Store: null, Typed.FailedIn: ApplyStage.Handling })
        {
            Rewind.Begin(() => Resume(failure));
        }
        else
        {
            machine.Enter(machine.Mode.Skip());
            Resume(failure);
        }
    }

    /// <inheritdoc cref="Features.Machines.IMachine.Try"/>
    public TrialResult Try(EntryRun entry, bool wasBegun)
    {
        ApplyRun single = new(entry.Batch, entry.From, entry.To, null);
        SessionPass? pass = null;
        try
        {
            using IDisposable? mark = Crashes?.WatchTrial(new EntryId(entry.Batch.Term, entry.From));

            // The session table is not asked again about a command that it has recorded, because it would report a duplicate.
            Call(Admit(single, asksSessions: !wasBegun, ref pass, out _));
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

    /// <summary>Applies the runs in the batch that is open, and ends it unless a command throws.</summary>
    public void Continue(IReadOnlyList<ApplyRun> runs, LogIndex before)
    {
        for (int i = 0; i < runs.Count; i++)
        {
            ApplyRun run = runs[i];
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
            Publish(before.Next);
        }

        if (machine.Mode.Command is not { } pausedAt)
        {
            queries.OnBatchEnded();
            return;
        }

        context.Link.Status.CommandThrewAt = context.Clock.Now;
        features.State.Post(new CommandThrew(pausedAt.Run.From, pausedAt.Reason));
        features.Report();
    }

    /// <summary>
    /// Stops at a command that has thrown and is not skipped. A member that runs only SQL asks for another's state whatever the verdict,
    /// because the one that has applied the command may be heard of only later. Until then it is failed, so that an operator can skip.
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

    private void ContinueAfterRewind(IReadOnlyList<ApplyRun> runs, LogIndex before)
    {
        LogIndex next = machine.Applied.Next;
        ApplyRun[] rest = [.. runs.Where(run => run.To >= next).Select(run => run with { From = LogIndex.Max(run.From, next) })];
        Rewind.Begin(() => Continue(rest, before));
    }

    private void Publish(LogIndex first)
    {
        sessions.Publish();
        features.Publish();
        context.Link.Status.HasAppliedCommand |= machine.Typed is { HasAppliedCommand: true };
        context.Node.Tell(new RaftInput.Applied(machine.Applied));
        if (publishes)
        {
            context.Events.Publish(new StreamEntriesCommitted(context.Id, context.NodeId, first, machine.Applied));
        }
    }

    /// <summary>Answers a skipped command and applies the entries after it. If the state machine has failed, it abandons them.</summary>
    private void Resume(CommandFailure failure)
    {
        LogIndex before = machine.Applied;
        if (!machine.HasFailed)
        {
            (ApplyRun run, SessionPass? pass, _) = failure;
            ApplyRun failed = run with { To = run.From };
            CommittedEntry entry = Admit(failed, asksSessions: false, ref pass, out _)!.First();
            SkippedEntry skipped = new(entry.Index, failure.Reason);
            byte[] reply = ReplyTo(skipped);
            machine.Typed!.Drop(entry, reply);
            entry.Reply(reply);
            features.State.Rules.OnSkipped(skipped);
            features.State.Post(new CommandUndone(entry.Data, failure.Reason, failure.Cost + (context.Clock.Now - failure.DecidedAt)));
            Complete(failed, null, pass);
            if (run.From < run.To)
            {
                Apply(run with { From = run.From.Next }, pass, asksSessions: false);
            }

            OnPartApplied();
        }

        Continue(failure.Later, before);
    }

    /// <summary>Applies a run in parts, if a feature has to see the state in the middle of it.</summary>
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
            Apply(from == run.From && to == run.To && run.Skipped is null ? run : Part(run, from, to), null, asksSessions: true);
            OnPartApplied();
            if (needsOwnBatch && machine.Mode.MayApply)
            {
                stored.CommitBatch();
                stored.BeginBatch();
            }
        }

        static ApplyRun Part(ApplyRun run, LogIndex from, LogIndex to) => run with
        {
            From = from,
            To = to,
            Skipped = Array.FindAll(run.Skipped ?? [], entry => entry.Index >= from && entry.Index <= to) is [_, ..] some ? some : null,
        };
    }

    private void OnPartApplied()
    {
        if (machine.Mode.State is not ApplyState.Paused)
        {
            features.State.OnApplied();
        }
    }

    private void Apply(ApplyRun run, SessionPass? pass, bool asksSessions)
    {
        if (stored.LacksSchema && Count(run).Commands > 0)
        {
            // The log of a state on disk begins with its schema, so this command was written for a state in memory.
            machine.Fail("the log cannot be applied", stored.WrongKindOfState());
            return;
        }

        CommittedEntries? entries;
        bool hasNoOp;
        try
        {
            entries = Admit(run, asksSessions, ref pass, out hasNoOp);
        }
        catch (RaftActorsException e)
        {
            // This release cannot read a session entry. If it continued, its session table would differ from the other members'.
            machine.Fail($"applying the entries {run.From} to {run.To} failed", e);
            return;
        }

        entries = WithoutSkipped(entries, run);
        if (TryRun(run, entries, pass, hasNoOp))
        {
            Complete(run, entries, pass);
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

    /// <summary>The commands of a run that the sessions let through; null if there are none. Asking the sessions begins a pass.</summary>
    private CommittedEntries? Admit(ApplyRun run, bool asksSessions, ref SessionPass? pass, out bool hasNoOp)
    {
        (int commands, hasNoOp, bool concernsSessions) = Count(run);
        if (asksSessions && concernsSessions)
        {
            pass = sessions.Begin(run, features.Rules.Format > 0);
        }

        return pass is not null ? pass.Admitted(run, commands)
            : commands == 0 ? null
            : new CommittedEntries(run.Batch, run.From, run.To, commands, run.Results, run.Batch.FirstIndex);
    }

    /// <summary>Removes the skipped commands. Each gets a reply, which its session stores, so that a retry is not applied either.</summary>
    private CommittedEntries? WithoutSkipped(CommittedEntries? entries, ApplyRun run)
    {
        foreach (SkippedEntry skipped in run.Skipped ?? [])
        {
            (LogIndex index, byte[] reply) = (skipped.Index, ReplyTo(skipped));
            if (machine.Typed is { } typed && entries?.First == index)
            {
                typed.Skip(entries.First(), reply);
            }

            entries = entries?.Without(index, reply);
            features.State.Rules.OnSkipped(skipped);
        }

        return entries;
    }

    private byte[] ReplyTo(SkippedEntry skipped) =>
        machine.Typed is null ? []
        : skipped.Failure is { } failure ? ObjectCodec.EncodeRefusal(RefusalCode.CommandFailed, failure)
        : ObjectCodec.EncodeRejection($"An operator has skipped entry {skipped.Index}.");

    /// <summary>Makes the run's calls to the state machine. False if that has failed, or has rolled entries back.</summary>
    private bool TryRun(ApplyRun run, CommittedEntries? entries, SessionPass? pass, bool hasNoOp)
    {
        TimeSpan begin = context.Clock.Now;
        try
        {
            using (entries is null ? null : Crashes?.Watch(run, entries, machine.Typed is not null))
            {
                Call(entries);
            }

            if (entries?.RolledBackFrom is not null || (hasNoOp && !features.State.Rules.TryApply(run.Batch)))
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
                TellMembership(run);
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

    // Typed format 0 means that a member may run release 0.2.0, which knows no skips.
    private bool MayBeSkipped(Exception cause) =>
        !context.Link.Settings.StopOnException && features.Rules.Format > 0 && machine.Typed is { FailedIn: not ApplyStage.None }
        && machine.Store?.Failure is null && !CommandFailure.IsTroubleOfMember(cause) && !machine.Calls.IsAbandoned;

    private void Call(CommittedEntries? entries)
    {
        if (entries is not null)
        {
            entries.EffectiveVersion = features.Rules.Version;
            using CallbackWatch.Scope call = machine.Calls.During(MachineCallKind.Command, entries);
            machine.Instance.Apply(entries);
            entries.IsOver = true;
        }
    }

    private void Complete(ApplyRun run, CommittedEntries? entries, SessionPass? pass)
    {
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

        if (entries is not null)
        {
            machine.Observer.OnApplied(entries, machine.Leadership.IsOwn(run.Batch));
            entries.IsAnswered = true;
        }

        if (run.Waiters is not null)
        {
            features.State.PublishUrgent();
            features.Report();
        }

        context.Self.Answers.Give(run, pass, context.Link.Gate.Clients);
    }

    /// <summary>Completes the entries before a rollback, and fails. The rest stays committed, but this member does not apply it.</summary>
    private void RollBack(ApplyRun run, CommittedEntries entries, SessionPass? pass)
    {
        LogIndex cut = entries.RolledBackFrom!.Value;
        CompleteBefore(cut, run, pass);
        _rolledBackTo = cut.Previous;
        string reason = $"the state machine rolled back the entries from {cut} on";
        run.Abandon($"{reason}: {entries.RollbackError!.Message}", _rolledBackTo);
        machine.Fail(reason, entries.RollbackError, run with { From = cut, To = entries.FailedAt ?? run.To }, isExact: true);
    }

    private void CompleteBefore(LogIndex cut, ApplyRun run, SessionPass? pass)
    {
        if (cut > run.From)
        {
            ApplyRun kept = run with { To = cut.Previous };
            Complete(kept, WithoutSkipped(Admit(kept, asksSessions: false, ref pass, out _), kept), pass);
        }
    }

    private void TellMembership(ApplyRun run)
    {
        if (!MembershipCodec.TryDecode(run.Batch[run.From].Data.Span, out StreamMembership? membership))
        {
            return;
        }

        machine.Instance.OnMembershipCommitted(membership, run.From);
        machine.Observer.Call(o => o.OnMembershipCommitted(membership, run.From));
        context.Events.Publish(new StreamMembershipCommitted(context.Id, context.NodeId, membership, run.From));
    }

    private static (int Commands, bool HasNoOp, bool ConcernsSessions) Count(ApplyRun run)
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
