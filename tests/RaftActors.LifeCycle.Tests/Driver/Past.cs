using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What a restore to an earlier moment has to know about a life: its histories, builds and faults, by the true date.</summary>
internal sealed class Past
{
    /// <summary>After this time, each node has named all its streams in its backup folder.</summary>
    public static readonly TimeSpan FirstBackups = TimeSpan.FromSeconds(10);

    private readonly List<(DateTimeOffset From, DateTimeOffset Until)> _faults = [];
    private readonly List<(DateTimeOffset From, DateTimeOffset Until)> _folderFaults = [];
    private readonly List<DateTimeOffset> _stops = [];
    private readonly List<(string Tenant, DateTimeOffset From, DateTimeOffset Until)> _deletions = [];

    /// <summary>Oldest first. Each lasts until the next begins.</summary>
    public List<History> Histories { get; } = [];

    /// <summary>The most by which a node's date has been wrong.</summary>
    public TimeSpan ClockError { get; private set; }

    /// <summary>When a node has last stopped, or was killed.</summary>
    public DateTimeOffset LastStop => _stops.LastOrDefault();

    private static DateTimeOffset Now => DateTimeOffset.UtcNow;

    public void OnHistory(ServiceModel model) => Histories.Add(new History(Now, model));

    public void OnStepEnded(Procedure procedure, Build finalized) => Histories[^1].Steps.Add((Now, procedure, finalized));

    public void OnNodeStopped()
    {
        OnFault(0);
        _stops.Add(Now);
    }

    /// <summary>The deletion of a tenant has been acknowledged.</summary>
    public void OnTenantDeleted(string fullName, DateTimeOffset began) => _deletions.Add((fullName, began, Now));

    /// <summary>A fault begins that lasts so long.</summary>
    public void OnFault(double seconds) => _faults.Add((Now, Now.AddSeconds(seconds)));

    public void OnFolderFault(double seconds)
    {
        OnFault(seconds);
        _folderFaults.Add(_faults[^1]);
    }

    public void OnClockError(TimeSpan error) => ClockError = error.Duration() > ClockError ? error.Duration() : ClockError;

    public History HistoryAt(DateTimeOffset time) => Histories.FindLast(history => history.From <= time) ?? Histories[0];

    public bool HasFault(DateTimeOffset from, DateTimeOffset until) => _faults.Exists(f => f.From <= until && f.Until >= from);

    /// <summary>Whether a node has stopped between these times, and the tenant was being deleted between them too.</summary>
    public bool HasStopBesideDeletion(string tenant, DateTimeOffset from, DateTimeOffset until) =>
        _stops.Exists(stop => stop >= from && stop <= until)
        && _deletions.Exists(deletion => deletion.Tenant == tenant && deletion.From <= until && deletion.Until >= from);

    public bool HasFolderFault(DateTimeOffset from, DateTimeOffset until) => _folderFaults.Exists(f => f.From <= until && f.Until >= from);

    /// <summary>The service since its foundation, a restore or a forced recovery.</summary>
    internal sealed record History(DateTimeOffset From, ServiceModel Model)
    {
        /// <summary>Each with the time of its end, and the build that was finalized then.</summary>
        public List<(DateTimeOffset Until, Procedure Procedure, Build Build)> Steps { get; } = [];

        /// <summary>The build at the end of the step that was under way. It can run every earlier state of this history.</summary>
        public Build BuildAt(DateTimeOffset time) => Steps.FirstOrDefault(step => step.Until >= time, Steps[^1]).Build;

        /// <summary>Whether the procedure may have been under way between these times.</summary>
        public bool Has(Procedure procedure, DateTimeOffset from, DateTimeOffset until) => Steps.Index().Any(step =>
            step.Item.Procedure == procedure && step.Item.Until >= from && (step.Index == 0 || Steps[step.Index - 1].Until <= until));
    }
}
