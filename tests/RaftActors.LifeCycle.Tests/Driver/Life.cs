using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Driver.Banking;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Runs one plan: founds the service, takes each step under load and disturbances, and checks after each.</summary>
internal sealed class Life
{
    public const string Abandoned = "the run cannot go on";

    private readonly Cluster _cluster;
    private readonly Tool _tool;
    private readonly Clients _clients;
    private readonly Outbox _outbox;
    private readonly Inspector _inspector;
    private readonly Deployments _deployments;
    private readonly NodeChanges _nodes;
    private readonly Repairs _repairs;
    private readonly MomentRestores _moments;
    private readonly BadCommands _badCommands;
    private readonly Mistakes _mistakes;
    private readonly Failures _failures;
    private readonly Additions _additions;
    private readonly Migrations _migrations;
    private readonly Purges _purges;
    private readonly DiskDamage _damage;
    private readonly MachineFaults _faults;
    private readonly Storm _storm;
    private readonly Tenants _tenants;
    private readonly Telemetry? _telemetry;
    private int _procedures;

    private Life(Cluster cluster)
    {
        (_cluster, _tool, _clients, _outbox) = (cluster, new Tool(cluster), new Clients(cluster), new Outbox(cluster));
        _inspector = new Inspector(cluster, _clients, _outbox);
        _deployments = new Deployments(cluster, _tool, _clients, _inspector);
        _nodes = new NodeChanges(cluster, _tool, _deployments, _clients, _inspector);
        _badCommands = new BadCommands(cluster, _clients);
        _repairs = new Repairs(cluster, _tool, _deployments, _nodes, _clients, _outbox, _inspector, _badCommands);
        _moments = new MomentRestores(cluster, _tool, _deployments, _repairs, _clients, _outbox, _inspector);
        Callers callers = new(cluster, _clients);
        _mistakes = new Mistakes(cluster, _tool, _nodes, _clients, _badCommands, callers);
        _faults = new MachineFaults(cluster, _clients);
        _tenants = new Tenants(cluster, _clients);
        _storm = new Storm(
            cluster,
            _faults,
            _badCommands,
            [.. new Requests(cluster, _clients).All, .. new Chores(cluster, _clients, _repairs).All, _clients.Rivals.ContendAsync]);
        _failures = new Failures(cluster, _nodes, _clients, callers, _faults);
        _additions = new Additions(cluster, _tool, _deployments, _nodes, _clients);
        _migrations = new Migrations(cluster, _deployments, _clients, _faults);
        _purges = new Purges(cluster, _tool, _clients, _deployments, _inspector);
        _damage = new DiskDamage(cluster, _tool, _nodes, _deployments, _outbox);
        _telemetry = cluster.Plan.Setup.HasFlag(Setup.Traced) ? new Telemetry() : null;
    }

    /// <param name="plan">Its seed decides everything else.</param>
    /// <param name="steps">See <see cref="TraceHash.Log"/>.</param>
    public static Outcome Run(Plan plan, TextWriter? steps = null)
    {
        PlainTwin.StartPoolOnce();
        Trace trace = new();
        try
        {
            return EventLoop.Run(plan.Seed, () =>
            {
                EventLoop.Current.Hash.Log = steps;
                QueryProfile.ForgetAll();
                StatusWatch.EndAll();
                BankStart.ForgetServices();
                SqliteSyncs.Watch(plan.Has(Disturbance.PowerLoss | Disturbance.CrashTwice));
                return new Life(new Cluster(plan, trace)).RunAsync();
            });
        }
        catch (SimulationException e)
        {
            return new Outcome(new ViolationException(Abandoned, $"{e.Message} {e.InnerException}"), trace);
        }
    }

    private async Task<Outcome> RunAsync()
    {
        ViolationException? violation = null;
        using DefectWatch defects = new();
        try
        {
            await await Task.WhenAny(new OnCall(_cluster).WatchAsync(LiveAsync()), defects.First);
        }
        catch (Exception e)
        {
            violation = e as ViolationException ?? new ViolationException($"unexpected {e.GetType().Name}", e.ToString());
        }

        Outcome outcome = new(violation, _cluster.Trace, _clients.Acknowledged, _procedures, _faults.Count);
        _ = _clients.PauseAsync();
        await _cluster.DisposeAsync();
        _telemetry?.Dispose();
        return outcome;
    }

    private async Task LiveAsync()
    {
        for (uint id = 1; id <= _cluster.Plan.Nodes; id++)
        {
            _cluster.Nodes.Add(_cluster.NewNode(id, _deployments.Finalized));
        }

        await Task.WhenAll(_cluster.Nodes.Select(n => n.StartAsync()));
        await _outbox.HoldAsync();
        _cluster.Past.OnHistory(_cluster.Model);
        await _tenants.CreateMissingAsync();
        await _inspector.CheckAsync();
        _cluster.Past.OnStepEnded(Procedure.Wait, _deployments.Finalized);
        foreach (Step step in _cluster.Plan.Steps)
        {
            await TakeAsync(step);
        }

        _cluster.Trace.Note("End");
        await _nodes.GrowAndSettleAsync(3);
        if (_cluster.History > 0 || _cluster.Plan.Has(Procedure.LoseTwoNodes))
        {
            // A new tenant must outrank a predecessor that was restored or recovered.
            await _tenants.CreateAllAgainAsync();
            await _nodes.GrowAndSettleAsync(3);
        }

        await _inspector.CheckEndAsync();
        if (_cluster.Folder is { } folder)
        {
            // A blackout may have kept a new tenant from its first backup.
            await EventLoop.DelayAsync(Past.FirstBackups.TotalSeconds);
            await folder.VerifyAsync();
        }

        _telemetry?.Verify();
    }

    private async Task TakeAsync(Step step)
    {
        // No member could give its state until the deployment has ended.
        step = step.Procedure == Procedure.Rebuild && _deployments.MayDeferSnapshots ? step with { Procedure = Procedure.Wait } : step;
        await (step.Has(Disturbance.BadCommands | Disturbance.Rollout) ? _nodes.GrowAndSettleAsync(3) : Task.CompletedTask);
        await (step.Procedure switch
        {
            Procedure.Rebuild => _repairs.DamageAsync(step.Pick),
            Procedure.Restore when !_repairs.HasBackup => TakeAsync(new Step(Procedure.Backup, step.Pick, Disturbance.None)),
            Procedure.Purge => _purges.DeleteSecretAsync(),
            Procedure.DeployOtherResults => _nodes.GrowAndSettleAsync(3),
            Procedure.RollBack => _deployments.PrepareRollBackAsync(step.Pick),
            _ => Task.CompletedTask,
        });
        await (step.Procedure == Procedure.RestoreMoment ? AgeAsync() : Task.CompletedTask);
        _cluster.Trace.Note($"{step}");
        _procedures += (step.Procedure == Procedure.Storm ? 0 : 1) + (step.Has(Disturbance.Rollout) ? 1 : 0);
        Task disturbances = DisturbAsync(step);
        _cluster.Turmoil = step.HasStorm || step.Has(~(Disturbance.Churn | Disturbance.BadCommands)) ? disturbances : null;
        _tool.KillsNext = step.Has(Disturbance.KillTool);
        await (step.Has(Disturbance.BadCommands) && !step.HasStorm
            ? _badCommands.SendDuringAsync(() => Do(step.Procedure, step.Pick))
            : Do(step.Procedure, step.Pick));
        _telemetry?.Scrape();
        await disturbances;

        // A write gets through only when the operator has dealt with all that is before it in the log.
        await Task.WhenAll(_cluster.Model.Streams.Select(stream => _clients.WriteAsync(stream.Name)));
        await _inspector.CheckAsync();
        if (step.Procedure is Procedure.Restore or Procedure.RestoreMoment)
        {
            _tenants.VerifyRestored();
        }

        await (_cluster.Turmoil is null ? Task.CompletedTask : new MemberBackups(_cluster).CheckAsync());
        (_cluster.Turmoil, _tool.KillsNext) = (null, false);
        _cluster.Incidents.OnStepEnded();
        await _deployments.CheckAsync();
        _repairs.OnStepEnded();
        _cluster.Past.OnStepEnded(step.Procedure, _deployments.Finalized);
        await EventLoop.DelayAsync(_cluster.Plan.Setup.HasFlag(Setup.Brief) ? _cluster.UpTo(2) : 2);
    }

    /// <summary>A tenant may be deleted shortly before the restore. Earlier moments still need its files.</summary>
    private async Task AgeAsync()
    {
        await _moments.AgeAsync();
        if (_cluster.Random.Next(2) == 0)
        {
            await _tenants.ChurnAsync(withinSeconds: 0);
            await EventLoop.DelayAsync(7);
        }
    }

    private Task DisturbAsync(Step step)
    {
        Task faults = step.HasStorm ? _storm.RunAsync(step) : _faults.InjectSoonAsync(step.Faults);
        return Task.WhenAll(
            faults,
            step.Has(Disturbance.Delays) ? _cluster.Windows.HoldBackAsync(faults) : Task.CompletedTask,
            step.Has(Disturbance.Churn) ? _tenants.ChurnAsync(step.HasStorm ? 5 : _cluster.OneOf(0.15, 3)) : Task.CompletedTask,
            step.Has(Disturbance.FatalCommand) ? _badCommands.SendFatalAsync() : Task.CompletedTask,
            step.Has(Disturbance.Rollout) ? _deployments.DeployAsync(Deployments.KindOf(step.Pick), step.Pick / 3) : Task.CompletedTask);
    }

    /// <summary>Without the steady load, which would open sessions on every node and take the time of the step.</summary>
    private async Task LoseAnswersAsync(int pick)
    {
        // A tenant has three replicas, so one of four nodes has none.
        await _nodes.GrowAndSettleAsync(4);
        await _clients.PauseAsync();
        await (_cluster.Turmoil = _faults.Doubts.InjectEachAsync(rounds: 1 + (pick % 2)));
        await (_cluster.Turmoil = _faults.Doubts.InjectWithoutReplicaAsync(rounds: 3));
    }

    private async Task MisconfigureAsync(int pick)
    {
        await new WrongSettings(_cluster, _nodes).DeployAsync(pick);
        await (_cluster.IsOnDisk ? Task.CompletedTask : _additions.DeployWrongClassAsync(pick));
    }

    private Task Do(Procedure procedure, int pick)
    {
        _outbox.IsAway = procedure == Procedure.ReaderLeaves || (_outbox.IsAway && procedure != Procedure.ReaderReturns);
        return procedure switch
        {
            Procedure.Restart => Task.WhenAll(_cluster.Nodes.Take(1 + (pick % 5)).Select(n => n.RestartAsync(kill: pick >= 60, 2))),
            Procedure.Deploy or Procedure.DeployTypesOnly or Procedure.DeployLogicOnly => _deployments.DeployAsync(procedure, pick),
            Procedure.DeployMove => _deployments.DeployAsync(procedure, pick),
            Procedure.FinishDeployment => _deployments.FinishAsync(),
            Procedure.RollBack => _deployments.RollBackAsync(pick),
            Procedure.RollBackTooLate => _additions.RollBackTooLateAsync(pick),
            Procedure.Misconfigure => MisconfigureAsync(pick),
            Procedure.MoveJournal => new SqlMoves(_cluster, _tool, _clients).MoveAsync(),
            Procedure.DeployBrokenBuild => _deployments.DeployBrokenAsync(),
            Procedure.Snapshot => _deployments.SnapshotAsync(),
            Procedure.Backup => _repairs.BackUpAsync(pick),
            Procedure.Restore => _repairs.RestoreAsync(pick),
            Procedure.RestoreMoment => _moments.RestoreAsync(pick),
            Procedure.SeedAtStart => new Seedings(_cluster, _nodes).RestartAllAsync(pick),
            Procedure.Downtime => new Downtime(_cluster, _nodes, _clients).PassAsync(kill: pick >= 60),
            Procedure.FalseStart => new FalseStarts(_cluster, _nodes, _clients).RunAsync(pick),
            Procedure.Rehearse => new Rehearsals(_cluster, _tool).RunAsync(),
            Procedure.LoseAnswers => LoseAnswersAsync(pick),
            Procedure.Add => _nodes.GrowToAsync(_cluster.Nodes.Count + 1),
            Procedure.Drain => _nodes.DrainAsync(pick),
            Procedure.Replace => _nodes.ReplaceAsync(pick),
            Procedure.MoveNode => _nodes.MoveAsync(pick),
            Procedure.HealDisk => _nodes.HealDiskAsync(pick),
            Procedure.DamageSnapshots => _damage.DamageSnapshotsAsync(pick),
            Procedure.DamageLog => _damage.DamageLogAsync(pick),
            Procedure.Demote => _nodes.DemoteAsync(pick),
            Procedure.Storm => Task.CompletedTask,
            Procedure.LoseDisk => _nodes.LoseDiskAsync(pick),
            Procedure.LoseStores => _damage.LoseStoresAsync(pick),
            Procedure.LoseTwoNodes => _nodes.LoseTwoAsync(pick),
            Procedure.Skip => _repairs.SkipAsync(pick),
            Procedure.Rebuild => _repairs.RebuildAsync(pick),
            Procedure.Purge => _purges.PurgeAsync(),
            Procedure.Recover => _repairs.RecoverAsync(pick),
            Procedure.CrashOnThrow => _repairs.CrashOnThrowAsync(pick),
            Procedure.AddStream => _additions.AddStreamAsync(),
            Procedure.BlockFinalization => _additions.BlockFinalizationAsync(),
            Procedure.DeployOtherResults when _cluster.IsOnDisk => Task.CompletedTask,
            Procedure.DeployOtherResults => _additions.DeployOtherResultsAsync(isKilled: pick % 2 == 1),
            Procedure.DeleteTenant => _additions.DeleteTenantAsync(),
            Procedure.FillKeys => _additions.FillKeysAsync(hasOlderKeys: pick >= 60),
            Procedure.CorrectSql => _repairs.CorrectAsync(pick),
            Procedure.RepairJournal => new JournalRepairs(_cluster, _tool, _clients).RepairAsync(pick),
            Procedure.FailMigration => _migrations.FailAsync(isDeadly: pick >= 105),
            Procedure.SlowMigration => _migrations.DelayAsync(),
            Procedure.LoseShards => new ShardFailover(_cluster, _nodes, _clients.Shards, _faults).InjectAsync(pick),
            >= Procedure.KillNode => _failures.InjectAsync(procedure, pick),
            >= Procedure.Throw => _mistakes.MakeAsync(procedure, pick),
            _ => EventLoop.DelayAsync(10),
        };
    }
}
