namespace RaftActors.Features.Tables;

/// <summary>Why an entry does not reach the state machine. It decides the reply.</summary>
internal abstract record NotApplied
{
    /// <summary>Nobody waits for a reply.</summary>
    public sealed record Obsolete : NotApplied;

    /// <summary>The entry was meant for the table, which has recorded it.</summary>
    public sealed record Recorded : NotApplied;

    /// <summary>The client may try again later.</summary>
    public sealed record Overloaded(string Reason) : NotApplied;

    public sealed record Invalid(string Reason) : NotApplied;
}
