namespace RaftActors.Features;

/// <summary>The logic of a replicated feature that runs beside the Raft core, on every member.</summary>
internal abstract class Feature
{
    /// <summary>A restart of the node has to wait for this feature.</summary>
    public virtual bool DelaysRestart => false;

    public abstract void Handle(IFeatureInput input);

    /// <summary>What the leader adds to the stamp of a client's command, so that all members decide alike.</summary>
    public virtual byte StampFlags(long time, FeatureOptions options) => 0;
}
