namespace RaftActors.Hosting.Leaders;

/// <summary>One registration of a leader service or a reader, and its key in the container.</summary>
/// <param name="Service">The application's class.</param>
/// <param name="Name">The stream or catalog.</param>
/// <param name="Reader">The reader's name, if it is one.</param>
internal sealed record LeaderServiceKey(Type Service, string Name, string? Reader = null)
{
    private const string ReaderPrefix = "reader '";

    /// <summary>Identifies it among the nodes, and names it in messages. The class's name is without the version of any assembly.</summary>
    public string JobName => Reader is null ? $"leader service {Service}" : $"{ReaderPrefix}{Reader}'";

    /// <summary>The reader's name in a <see cref="JobName"/>; null if the job is no reader.</summary>
    public static string? ReaderIn(string job) =>
        job.StartsWith(ReaderPrefix, StringComparison.Ordinal) ? job[ReaderPrefix.Length..^1] : null;
}
