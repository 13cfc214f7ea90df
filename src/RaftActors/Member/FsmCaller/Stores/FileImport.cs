namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>The file that a stream is founded with. A member that has one never founds an empty stream.</summary>
/// <param name="Path">The full path.</param>
/// <param name="Version">The state machine version that its schema stands for.</param>
/// <param name="Exists">It was there when the stream was started.</param>
internal sealed record FileImport(string Path, int Version, bool Exists)
{
    public string WhyMissing => $"it has no data yet, and {Path}, which it is to be imported from, did not exist when this node started";
}
