namespace RaftActors.Sqlite.Sql;

/// <summary>A reader that the application has not closed yet.</summary>
internal interface IOpenReader
{
    /// <summary>Reads the remaining rows of its statement into memory.</summary>
    void Buffer();

    /// <summary>Closes it without running its remaining statements.</summary>
    void Abandon();

    /// <summary>Continues on another connection, which sees the same data. It does not throw.</summary>
    void MoveTo(Session session);
}
