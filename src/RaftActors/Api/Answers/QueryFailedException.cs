namespace RaftActors;

/// <summary>A typed query has no answer.</summary>
public sealed class QueryFailedException : RaftActorsException
{
    internal QueryFailedException(ReadFailed answer)
        : base($"The query was not answered: {answer.Reason}") => Answer = answer;

    /// <summary>What the stream answered.</summary>
    public ReadFailed Answer { get; }
}
