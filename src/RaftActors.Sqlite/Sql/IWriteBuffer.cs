namespace RaftActors.Sqlite.Sql;

/// <summary>
/// Changes that a state machine of ours keeps in memory across the commands of a batch, because many rows are cheaper to write together.
/// The store has them written before it commits or anybody looks at it. When that happens must make no difference to the content.
/// </summary>
internal interface IWriteBuffer
{
    bool IsEmpty { get; }

    /// <summary>Within a command, which may be the store's own.</summary>
    void Write();

    /// <param name="keepChanges">False if SQLite has undone the command, including what <see cref="Write"/> has done in it.</param>
    void EndCommand(bool keepChanges);

    /// <summary>The batch is gone.</summary>
    void Clear();
}
