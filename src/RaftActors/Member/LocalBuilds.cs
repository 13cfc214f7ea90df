using System.Collections.Concurrent;
using Akka.Actor;
using RaftActors.Features;
using RaftActors.Features.Deployments;
using RaftActors.Features.Migrations;
using RaftActors.Features.Versions;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Members;

/// <summary>The builds of this node's members, and what the node knows to be finalized. Reading it wakes no stream. Thread-safe.</summary>
internal sealed class LocalBuilds : IKnownBuilds, IExtension
{
    private readonly ConcurrentDictionary<StreamContext, MemberBuild> _members = new();
    private readonly ConcurrentDictionary<string, FinalizedBuild> _tenants = new();
    private readonly ConcurrentDictionary<long, FinalizedBuild> _siblings = new();
    private readonly Lock _lock = new();
    private volatile Finalization _latest = Finalization.None;
    private volatile string? _waitsFor;

    /// <summary>Takes each <see cref="IFinalizerMessage"/>.</summary>
    public IActorRef Finalizer { get; set; } = ActorRefs.Nobody;

    public Finalization Latest => _latest;

    /// <summary>What the last poll, by this node or another, found in the way of finalizing.</summary>
    public string? WaitsFor
    {
        get => _waitsFor;
        set => _waitsFor = value;
    }

    /// <summary>Who was in the way at this node's last poll, and since when somebody has been.</summary>
    public Blocked? Blockage { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public static LocalBuilds Of(ActorSystem system) => system.WithExtension<LocalBuilds, Provider>();

    public FinalizedBuild? OfTenants(string? catalog) => catalog is null ? null : _tenants.GetValueOrDefault(catalog);

    public FinalizedBuild? OfSiblings(long key) => _siblings.GetValueOrDefault(key);

    public MemberBuild? Find(StreamContext member) => _members.GetValueOrDefault(member);

    public void Publish(StreamContext member, MemberBuild build)
    {
        _members[member] = build;
        if (build.Finalized is { } finalized)
        {
            _siblings.AddOrUpdate(build.Key, finalized, (_, known) => Rank(finalized).CompareTo(Rank(known)) > 0 ? finalized : known);
        }

        // The latest decision counts. Without one, the lowest version keeps a rollback possible.
        static (long, int, bool) Rank(FinalizedBuild f) => (f.By.Number, -f.Build.Version, !f.Build.Schema.IsEmpty);
    }

    public void Forget(StreamContext member) => _members.TryRemove(member, out _);

    /// <summary>Some stream, here or on another node, has committed this decision.</summary>
    public void Learn(Finalization committed)
    {
        lock (_lock)
        {
            if (committed.Number <= _latest.Number)
            {
                return;
            }

            _latest = committed;
        }

        TellLeaders(new FinalizationDue());
    }

    /// <summary>A catalog's stream has committed this for its tenants.</summary>
    public void Learn(string catalog, FinalizedBuild tenants)
    {
        // A stream that restarts replays older records.
        if (OfTenants(catalog) is not { } known || known.By.Number <= tenants.By.Number)
        {
            _tenants[catalog] = tenants;
            TellLeaders(new FinalizationDue());
        }
    }

    public void TellLeaders(IFeatureInput due)
    {
        // In a fixed order, so that a simulation repeats.
        foreach ((_, MemberBuild leader) in _members.Where(m => Concerns(due, m.Value)).OrderBy(m => (m.Key.Id, m.Key.Self)))
        {
            leader.Node.Tell(due, ActorRefs.NoSender);
        }
    }

    // Every poll may bring one of these, and must not wake a thousand tenants.
    private static bool Concerns(IFeatureInput due, MemberBuild member) => member.AwaitsDecision && due switch
    {
        MigrationsDue wanted => member.Migration is { } migration && wanted.Labels.Contains(migration.Label),
        MigrationsOff => member.Migration is { Stage: MigrationStage.Running or MigrationStage.Ready },
        MigrationRetryWanted => member.Migration is { Stage: MigrationStage.Failed },
        _ => true,
    };

    public sealed record Blocked(IReadOnlyList<NodeId> Nodes, TimeSpan Since);

    private sealed class Provider : ExtensionIdProvider<LocalBuilds>
    {
        public override LocalBuilds CreateExtension(ExtendedActorSystem system) => new();
    }
}
