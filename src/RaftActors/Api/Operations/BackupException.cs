namespace RaftActors;

/// <summary>A backup could not be written, is not a complete and intact backup, or could not be restored.</summary>
public sealed class BackupException : RaftActorsException
{
    private const int MaxNamed = 20;

    internal BackupException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }

    /// <summary>The streams that an intact but incomplete backup lacks. Empty for every other failure.</summary>
    public IReadOnlyList<MissingStream> Missing { get; internal init; } = [];

    /// <summary>The streams that an intact but incomplete backup holds. Empty for every other failure.</summary>
    public IReadOnlyList<StreamBackup> Streams { get; private init; } = [];

    /// <summary>The file of a backup folder that cannot be used. Other files may hold the same.</summary>
    internal string? File { get; init; }

    internal static BackupException Incomplete(IReadOnlyList<MissingStream> missing, IReadOnlyList<StreamBackup> held, string consequence)
    {
        string names = Names([.. missing.Select(m => m.Name ?? m.Id.ToString())]);
        string reason = $"{(missing.Count > 1 ? "The first is missing because" : "Reason")}: {missing[0].Reason.TrimEnd('.')}";
        return new($"The backup is incomplete: it lacks {names}. {reason}. {consequence}") { Missing = missing, Streams = held };
    }

    internal static string Names(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(MaxNamed)) + (names.Count > MaxNamed ? $" and {names.Count - MaxNamed} more" : "");
}
