using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>A command text. Each of its statements is prepared when its turn comes, because it may depend on those before it.</summary>
internal sealed class Script(string text)
{
    public string Text { get; } = text;

    /// <summary>What is not prepared yet, zero-terminated.</summary>
    public ReadOnlyMemory<byte> Rest { get; set; } = Sqlite3.Utf8(text);

    public List<Statement> Statements { get; } = [];

    public bool IsCached { get; set; }

    public bool IsRented { get; set; }

    public long LastUse { get; set; }
}
