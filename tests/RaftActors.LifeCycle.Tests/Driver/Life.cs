using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Runs one plan: founds the service, takes each step under load and disturbances, and checks after each.</summary>
internal sealed class Life
{
    public const string Abandoned = "the run cannot go on";

    private const int Tenants = 5;

    private readonly Cluster _cluster;
    private readonly Tool _tool;
    private readonly Clients _clients;
    private readonly Outbox _outbox;
    private readonly Inspector _inspector;
    private readonly Deployments _deployments;
    private readonly NodeChanges _nodes;
    private readonly Repairs _repairs;
    private readonly BadCommands _badCommands;
    private readonly Mistakes _mistakes;
    private readonly Failures _failures;
    private readonly Additions _additions;
    private readonly Migrations _migrations;
    private readonly Purges _purges;
    private readonly MachineFaults _faults;
    private readonly Storm _storm;

    private Life(Cluster cluster)
    {
        (_cluster, _tool, _clients, _outbox) = (cluster, new Tool(cluster), new Clients(cluster), new Outbox(cluster));
        _inspector = new Inspector(cluster, _clients, _outbox);
        _deployments = new Deployments(cluster, _tool, _clients, _inspector);
        _nodes = new NodeChanges(cluster, _tool, _deployments, _clients, _inspector);
        _badCommands = new BadCommands(cluster, _clients);
        _repairs = new Repairs(cluster, _tool, _deployments, _nodes, _clients, _outbox, _inspector, _badCommands);
        Callers callers = new(cluster, _clients);
        _mistakes = new Mistakes(cluster, _tool, _nodes, _clients, _badCommands, callers);
        _faults = new MachineFaults(cluster);
        _storm = new Storm(cluster, _tool, _faults, _badCommands, _repairs);
        _failures = new Failures(cluster, _nodes, _clients, callers, _faults);
        _additions = new Additions(cluster, _tool, _deployments, _nodes, _clients);
        _migrations = new Migrations(cluster, _deployments, _clients);
        _purges = new Purges(cluster, _tool, _clients);
    }

    /// <param name="plan">Its seed decides everything else.</param>
    /// <param name="steps">See <see cref="TraceHash.Log"/>.</param>
    public static Outcome Run(Plan plan, TextWriter? steps = null)
    {
        Trace trace = new();
        try
        {
            return EventLoop.Run(plan.Seed, () =>
            {
                EventLoop.Current.Hash.Log = steps;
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
        try
        {
            await LiveAsync();
        }
        catch (Exception e)
        {
            violation = e as ViolationException ?? new ViolationException($"unexpected {e.GetType().Name}", e.ToString());
        }

        Outcome outcome = new(violation, _cluster.Trace, _clients.Acknowledged, _faults.Count);
        _ = _clients.PauseAsync();
        await _cluster.DisposeAsync();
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
        await CreateTenantsAsync();
        await _inspector.CheckAsync();
        foreach (Step step in _cluster.Plan.Steps)
        {
            _cluster.Trace.Note($"{step}");
            await TakeAsync(step);
            _repairs.OnStepEnded();
            await _inspector.CheckAsync();
            await _deployments.CheckAsync();
            await EventLoop.DelayAsync(2);
        }

        _cluster.Trace.Note("End");
        await _nodes.GrowAndSettleAsync(3);
        await _inspector.CheckEndAsync();
    }

    private async Task TakeAsync(Step step)
    {
        if (step.Procedure == Procedure.Rebuild)
        {
            await _repairs.DamageAsync(step.Pick);
        }

        bool hasBadCommands = step.Disturbance.HasFlag(Disturbance.BadCommands);
        if (hasBadCommands)
        {
            await _nodes.GrowAndSettleAsync(3);
        }

        // These reason about a fixed set of tenants.
        bool churns = step.Disturbance.HasFlag(Disturbance.Churn)
            && step.Procedure is not (Procedure.Restore or Procedure.Recover or Procedure.LoseTwoNodes or Procedure.Skip
                or Procedure.FinishDeployment or Procedure.DeployBrokenBuild);
        _tool.MayFail = (step.Disturbance & ~(Disturbance.Churn | Disturbance.BadCommands)) != 0;
        _tool.KillsNext = step.Disturbance.HasFlag(Disturbance.KillTool);
        Task disturbances = Task.WhenAll(churns ? ChurnAsync() : Task.CompletedTask, _faults.InjectSoonAsync(step.Faults));
        await (step.Procedure == Procedure.Storm ? _storm.RunAsync(step)
            : hasBadCommands ? _badCommands.SendDuringAsync(() => Do(step.Procedure, step.Pick))
            : Do(step.Procedure, step.Pick));
        await disturbances;
        (_tool.MayFail, _tool.KillsNext) = (false, false);

        // A leader that stops together with its followers cannot finish a decision.
        if (hasBadCommands && (step.Procedure == Procedure.Restart || (step.Procedure == Procedure.RollBack && step.Pick % 2 == 0)))
        {
            await _repairs.SkipUndecidedAsync();
        }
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
            Procedure.DeployBrokenBuild => _deployments.DeployBrokenAsync(),
            Procedure.Snapshot => _deployments.SnapshotAsync(),
            Procedure.Backup => _repairs.BackUpAsync(pick),
            Procedure.Restore => _repairs.RestoreAsync(pick),
            Procedure.Add => _nodes.GrowToAsync(_cluster.Nodes.Count + 1),
            Procedure.Drain => _nodes.DrainAsync(pick),
            Procedure.Replace => _nodes.ReplaceAsync(pick),
            Procedure.MoveNode => _nodes.MoveAsync(pick),
            Procedure.HealDisk => _nodes.HealDiskAsync(pick),
            Procedure.LoseDisk => _nodes.LoseDiskAsync(pick),
            Procedure.LoseStores => _nodes.LoseStoresAsync(pick),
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
            Procedure.FillKeys => _additions.FillKeysAsync(),
            Procedure.CorrectSql => _repairs.CorrectAsync(pick),
            Procedure.RepairJournal => _repairs.RepairJournalAsync(pick),
            Procedure.FailMigration => _migrations.FailAsync(),
            Procedure.SlowMigration => _migrations.DelayAsync(),
            >= Procedure.KillNode => _failures.InjectAsync(procedure, pick),
            >= Procedure.Throw => _mistakes.MakeAsync(procedure, pick),
            _ => EventLoop.DelayAsync(10),
        };
    }

    private async Task ChurnAsync()
    {
        await EventLoop.DelayAsync(_cluster.Random.NextDouble() * 0.15);
        if (_cluster.Model.Tenants.ToArray() is { Length: > 0 } tenants && tenants[_cluster.Random.Next(tenants.Length)].Name is var name)
        {
            _cluster.Trace.Note($"  {name} is deleted and created again");
            await Cluster.RetryAsync(
                "a tenant cannot be deleted", () => _cluster.AnyNode().Client.DeleteAsync(name, isForced: _outbox.IsAway));
            _cluster.Model.Deleted(name);
        }

        await CreateTenantsAsync();
    }

    private async Task CreateTenantsAsync()
    {
        string[] missing = [.. Enumerable.Range(1, Tenants).Select(n => $"t{n}").Except(_cluster.Model.Tenants.Select(t => t.Name))];
        foreach (string name in missing)
        {
            await Cluster.RetryAsync(
                "a tenant cannot be created", async () => _cluster.Model.Created(await _cluster.AnyNode().Client.CreateAsync(name), name));
        }
    }
}
