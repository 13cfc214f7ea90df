namespace RaftActors.Internal.Members.Log;

/// <summary>What a node is told about snapshots, running or not.</summary>
internal interface ISnapshotReport;
