namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>
/// A part of a command text. SQLite runs an <see cref="SqlText"/>. The other kinds concern the connection, which carries them out itself.
/// </summary>
internal abstract record TextPart;

/// <summary>A pragma that SQLite does not get to see.</summary>
/// <param name="Name">In lower case.</param>
/// <param name="Value">Null if it only asks.</param>
internal sealed record Pragma(string Name, PragmaValue? Value) : TextPart;

/// <summary>A <c>VACUUM</c>.</summary>
/// <param name="Target">The SQL expression that follows <c>INTO</c>; null if there is none.</param>
internal sealed record Vacuum(string? Target) : TextPart;

/// <summary>A statement that begins or ends a transaction or a savepoint.</summary>
/// <param name="Action">What it does.</param>
/// <param name="Savepoint">The name of the savepoint; empty for the others.</param>
internal sealed record TransactionStatement(TransactionAction Action, string Savepoint = "") : TextPart;

/// <summary>The kinds of <see cref="TransactionStatement"/>.</summary>
internal enum TransactionAction
{
    Begin,
    Commit,
    Rollback,
    Save,
    Release,
    RollbackTo,
}
