using Akka.Configuration;
using RaftActors.Persistence;

namespace RaftActors.Journal.Tests;

/// <summary>The contract on the replicated journal, with one voter.</summary>
[Trait("Tier", "Quick")]
public sealed class ReplicatedJournalContractSpec : JournalContractSpec
{
    /// <summary>Starts it in a folder of its own.</summary>
    public ReplicatedJournalContractSpec()
        : this(NewFolder())
    {
    }

    private ReplicatedJournalContractSpec(string folder)
        : base(OneVoter(folder), folder)
    {
    }

    internal static Config OneVoter(string folder) => ConfigurationFactory.ParseString($$"""
        akka.persistence.journal.plugin = {{RaftPersistence.JournalPluginId}}
        akka.persistence.snapshot-store.plugin = {{RaftPersistence.SnapshotStorePluginId}}
        raft-actors {
          node-id = 1
          nodes.1 = "127.0.0.1:4001"
          journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
        }
        """).WithFallback(Plugins.Config(folder)).WithFallback(RaftPersistence.DefaultConfig());
}

/// <summary>The contract on the replicated snapshot store, with one voter.</summary>
[Trait("Tier", "Quick")]
public sealed class ReplicatedSnapshotStoreContractSpec : SnapshotStoreContractSpec
{
    /// <summary>Starts it in a folder of its own.</summary>
    public ReplicatedSnapshotStoreContractSpec()
        : this(NewFolder())
    {
    }

    private ReplicatedSnapshotStoreContractSpec(string folder)
        : base(ReplicatedJournalContractSpec.OneVoter(folder), folder)
    {
    }
}
