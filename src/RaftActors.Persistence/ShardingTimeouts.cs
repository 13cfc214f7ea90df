using Akka.Actor;
using Akka.Event;
using Akka.Hosting;

namespace RaftActors.Persistence;

/// <summary>
/// How long Akka.Cluster.Sharding waits for its remembered entities. A shard stops with all its entities after
/// <c>updating-state-timeout</c>, and a coordinator logs an error and asks again after <c>waiting-for-state-timeout</c>.
/// </summary>
internal static class ShardingTimeouts
{
    private const string Section = "akka.cluster.sharding";
    private const string Raised = "10s";

    private static readonly Setting Waiting = new($"{Section}.waiting-for-state-timeout", AkkaDefault: "2 s");
    private static readonly Setting Updating = new($"{Section}.updating-state-timeout", AkkaDefault: "5 s");

    /// <summary>Replaces Akka's defaults, but no value that the application adds to the builder, earlier or later.</summary>
    public static void Raise(AkkaConfigurationBuilder builder) =>
        LateDefault.Add(builder, [Waiting.RaisedIn(builder), Updating.RaisedIn(builder)]);

    /// <summary>
    /// Warns once when a shard recovers its entities with Akka's default. Without Akka.Hosting that cannot be replaced, because sharding
    /// injects its defaults above those of any extension that has started earlier.
    /// </summary>
    public static void WarnIfTooShort(ActorSystem system, string persistenceId)
    {
        if (persistenceId.StartsWith("/sharding/", StringComparison.Ordinal))
        {
            system.WithExtension<Check, Check.Provider>();
        }
    }

    private sealed record Setting(string Path, string AkkaDefault)
    {
        public LateDefault RaisedIn(AkkaConfigurationBuilder builder) => new(builder, Path, AkkaDefault, static _ => Raised);
    }

    /// <summary>An extension, so that it runs once in each actor system.</summary>
    private sealed class Check : IExtension
    {
        public sealed class Provider : ExtensionIdProvider<Check>
        {
            public override Check CreateExtension(ExtendedActorSystem system)
            {
                if (LateDefault.IsOfAkka(system.Settings.Config, Updating.Path, Updating.AkkaDefault))
                {
                    LogLines.ShardingTimeoutTooShort(Logging.GetLogger(system, typeof(RaftPersistence)), Section);
                }

                return new Check();
            }
        }
    }
}
