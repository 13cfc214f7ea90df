using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Skips;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.Sessions;

namespace RaftActors.Internal.StateMachine;

/// <summary>Applies committed entries, and answers their clients. Every command reaches the state machine in <see cref="Call"/>.</summary>
internal sealed class CommandRunner(
    CallerContext context, GuardedMachine machine, MachineFeatures features, AppliedSessions sessions, StoredState stored, bool publishes)
{
    private LogIndex? _rolledBackTo;

    public void Apply(IReadOnlyList<ApplyRun> runs)
    {
        LogIndex before = machine.Applied;
        stored.BeginBatch();
        for (int i = 0; i < runs.Count; i++)
        {
            ApplyRun run = runs[i];
            ApplyWithPauses(run);
            if (machine.HasFailed)
            {
                run.Abandon("the entry is committed, but the state machine failed and its result is unknown", _rolledBackTo);
            }
        }

        stored.CommitBatch();
        if (machine.Applied == before)
        {
            return;
        }

        sessions.Publish();
        features.Publish();
        context.Node.Tell(new RaftInput.Applied(machine.Applied));
        if (publishes)
        {
            context.Events.Publish(new StreamEntriesCommitted(context.Id, context.NodeId, before.Next, machine.Applied));
        }
    }

    /// <inheritdoc cref="Features.Machines.IMachine.Try"/>
    public TrialResult Try(EntryRun entry, bool wasBegun)
    {
        ApplyRun single = new(entry.Batch, entry.From, entry.To, null);
        SessionPass? pass = null;
        try
        {
            // Sessions that have seen a command would take it for a repetition.
            Call(Admit(single, asksSessions: !wasBegun, ref pass, out _));
            return TrialResult.Passes;
        }
        catch (Exception e)
        {
            return e.GetType() == machine.Failure!.GetType() ? TrialResult.FailsAlike : TrialResult.FailsOtherwise;
        }
        finally
        {
            pass?.Complete(single);
        }
    }

    /// <summary>Applies a run in parts, if a feature has to see the state in the middle of it.</summary>
    private void ApplyWithPauses(ApplyRun run)
    {
        for (LogIndex from = run.From; from <= run.To && !machine.HasFailed; from = machine.Applied.Next)
        {
            // Skipping an entry changes the tables, which has to happen between its neighbors.
            LogIndex to = run.Skipped is not null && features.State.Tables is not null ? from : features.State.PauseWithin(from, run.To);
            LogIndex[]? skipped = run.Skipped is null ? null : Within(run.Skipped, from, to);
            Apply(from == run.From && to == run.To ? run : run with { From = from, To = to, Skipped = skipped });
            features.State.OnApplied();
        }

        static LogIndex[]? Within(LogIndex[] all, LogIndex from, LogIndex to) =>
            Array.FindAll(all, index => index >= from && index <= to) is [_, ..] some ? some : null;
    }

    private void Apply(ApplyRun run)
    {
        if (stored.LacksSchema && Count(run).Commands > 0)
        {
            // A command before the schema was not written for a state on disk.
            machine.Fail("the log cannot be applied", stored.WrongKindOfState());
            return;
        }

        SessionPass? pass = null;
        CommittedEntries? entries;
        bool hasNoOp;
        try
        {
            entries = Admit(run, asksSessions: true, ref pass, out hasNoOp);
        }
        catch (RaftActorsException e)
        {
            // The members' sessions would differ from here on.
            machine.Fail($"applying the entries {run.From} to {run.To} failed", e);
            return;
        }

        entries = WithoutSkipped(entries, run);
        if (TryRun(run, entries, hasNoOp))
        {
            Complete(run, entries, pass);
        }
        else if (entries?.RolledBackFrom is not null)
        {
            RollBack(run, entries, pass);
        }
    }

    /// <summary>The commands of a run that the sessions let through; null if there are none. Asking the sessions begins a pass.</summary>
    private CommittedEntries? Admit(ApplyRun run, bool asksSessions, ref SessionPass? pass, out bool hasNoOp)
    {
        (int commands, hasNoOp, bool concernsSessions) = Count(run);
        if (asksSessions && concernsSessions)
        {
            pass = SessionPass.Begin(sessions.Table, run, features.Rules.Format > 0);
        }

        return pass is not null ? pass.Admitted(run, commands)
            : commands == 0 ? null
            : new CommittedEntries(run.Batch, run.From, run.To, commands, run.Waiters, run.Batch.FirstIndex);
    }

    /// <summary>A skipped command of a session counts as answered, so that its client's retries are not applied either.</summary>
    private CommittedEntries? WithoutSkipped(CommittedEntries? entries, ApplyRun run)
    {
        foreach (LogIndex index in run.Skipped ?? [])
        {
            byte[] reply = machine.Typed is not null ? ObjectCodec.EncodeRejection($"An operator has skipped entry {index}.") : [];
            if (machine.Typed is { } typed && entries?.First == index)
            {
                typed.Skip(entries.First(), reply);
            }

            entries = entries?.Without(index, reply);
            features.State.Rules.OnSkipped(index);
        }

        return entries;
    }

    /// <summary>Makes the run's calls to the state machine. False if that has failed, or has rolled entries back.</summary>
    private bool TryRun(ApplyRun run, CommittedEntries? entries, bool hasNoOp)
    {
        try
        {
            Call(entries);
            if (entries?.RolledBackFrom is not null || (hasNoOp && !features.State.Rules.TryApply(run.Batch)))
            {
                return false;
            }

            // The entry that founds a state on disk follows, and comes here too.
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
            // It has said what does not count, and then thrown.
            return false;
        }
        catch (Exception e)
        {
            ApplyRun suspects = entries?.FailedAt is { } at ? run with { From = at, To = at } : run;
            machine.Fail($"applying the entries {suspects.From} to {suspects.To} failed", e, suspects);
            return false;
        }
    }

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
        machine.Applied = run.To;
        stored.OnApplied(run.Batch);
        if (pass is not null)
        {
            sessions.Complete(pass, run, features.State.Tables);
        }

        if (entries is not null)
        {
            machine.Observer.OnApplied(entries, machine.Leadership.IsOwn(run.Batch));
            entries.IsAnswered = true;
        }

        if (run.Waiters is { } waiters)
        {
            features.State.PublishUrgent();
            features.Report();
            LogIndex first = run.Batch.FirstIndex;
            (int from, int end) = ((int)(run.From - first), (int)(run.To - first) + 1);
            ClientAnswers.Commit(waiters, from, end, first, run.Batch.Term, context.Link.Gate.Clients);
        }
    }

    /// <summary>The entries before the cut count as applied. The rest is committed, but is not applied on this member.</summary>
    private void RollBack(ApplyRun run, CommittedEntries entries, SessionPass? pass)
    {
        LogIndex cut = entries.RolledBackFrom!.Value;
        if (cut > run.From)
        {
            ApplyRun kept = run with { To = cut.Previous };
            Complete(kept, WithoutSkipped(Admit(kept, asksSessions: false, ref pass, out _), kept), pass);
        }

        _rolledBackTo = cut.Previous;
        string reason = $"the state machine rolled back the entries from {cut} on";
        run.Abandon($"{reason}: {entries.RollbackError!.Message}", _rolledBackTo);
        machine.Fail(reason, entries.RollbackError, run with { From = cut, To = entries.FailedAt ?? run.To }, isExact: true);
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
