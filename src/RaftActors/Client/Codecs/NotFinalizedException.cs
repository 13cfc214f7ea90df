namespace RaftActors.Internal.Client.Codecs;

/// <summary>The previous build could not read this command or snapshot, so it is not written until the deployment is finalized.</summary>
internal sealed class NotFinalizedException : RaftActorsException
{
    private NotFinalizedException(string consequence, string lack)
        : base($"{consequence}: the previous build {lack}") => Lack = lack;

    /// <summary>What is said about the previous build, such as "has no snapshots".</summary>
    public string Lack { get; }

    public static NotFinalizedException OfCommand(string lack) =>
        new("the command cannot be written until the deployment is finalized", lack);

    public static NotFinalizedException OfSnapshot(string lack) =>
        new("no snapshot is taken and the log is kept until the deployment is finalized or rolled back", lack);
}
