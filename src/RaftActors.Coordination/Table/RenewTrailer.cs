namespace RaftActors.Coordination.Table;

/// <summary>
/// What version 1 adds to <see cref="LockCommand.Renew"/>. Version 0 skips it, and then grants whole names to whoever asks first. That is
/// safe too, so a holder need not know the version.
/// </summary>
/// <param name="Terms">One for each acquired name.</param>
/// <param name="Joins">Tickets that go to the end of their queues, unless they are already there.</param>
/// <param name="Leaves">Tickets that are given up.</param>
internal sealed record RenewTrailer(IReadOnlyList<LockTerms> Terms, IReadOnlyList<QueueJoin> Joins, IReadOnlyList<long> Leaves);

/// <summary>How a name is acquired.</summary>
/// <param name="Ticket">Unique within the session. A refusal puts it into the queue, and a grant takes it out. 0 does not wait.</param>
/// <param name="Scope">
/// Two holds of a name exclude each other if one scope begins with the other, so the empty scope excludes all. Acquiring a held name with a
/// longer scope narrows the hold, and keeps its token.
/// </param>
internal readonly record struct LockTerms(long Ticket, string Scope)
{
    public static LockTerms None => new(0, "");
}

/// <summary>A place at the end of a name's queue.</summary>
internal readonly record struct QueueJoin(long Ticket, string Name);
