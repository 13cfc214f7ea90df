namespace RaftActors.TestKit.Replay;

/// <summary>Something that the cluster has shown at a log index, and that the single instance has to confirm.</summary>
/// <param name="Who">The member, in words.</param>
/// <param name="Index">The last entry that it had applied.</param>
internal abstract record Observation(string Who, LogIndex Index)
{
    /// <summary>How many lines the story had then. Later lines cannot explain a difference.</summary>
    public int StoryLength { get; init; }

    public TimeSpan At { get; init; }

    internal sealed record Result(string Who, LogIndex Index, Reply Reply) : Observation(Who, Index);

    internal sealed record Answer(string Who, LogIndex Index, byte[] Query, Reply Reply) : Observation(Who, Index);

    internal sealed record Events(string Who, LogIndex Index, byte[] Joined) : Observation(Who, Index);

    internal sealed record State(string Who, LogIndex Index, StateImage Image) : Observation(Who, Index);
}
