using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The answer to <see cref="RaftStream.TruncateLogAsync"/>. One of the two sealed records below.</summary>
[JsonDerivedType(typeof(LogTruncated), nameof(LogTruncated))]
[JsonDerivedType(typeof(LogNotTruncated), nameof(LogNotTruncated))]
public abstract record TruncateAnswer
{
    private protected TruncateAnswer()
    {
    }
}

/// <summary>The log was truncated as far as possible.</summary>
/// <param name="FirstKept">The first entry that the log still has: at most the one that was asked for.</param>
public sealed record LogTruncated(LogIndex FirstKept) : TruncateAnswer;

/// <summary>Nothing was deleted.</summary>
/// <param name="Reason">The reason, as text.</param>
/// <param name="Highest">The highest entry that could be named as the first one to keep; 0 when it is not known.</param>
public sealed record LogNotTruncated(string Reason, LogIndex Highest) : TruncateAnswer;
