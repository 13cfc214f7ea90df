using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>The prepared statements of the most recently used command texts. Dapper creates a command for each call.</summary>
internal sealed class StatementCache
{
    private const int MaxScripts = 256;
    private const int MaxCharacters = 256 * 1024;

    private readonly Dictionary<string, Script> _scripts = new(StringComparer.Ordinal);
    private long _uses;
    private int _characters;

    /// <summary>A text that is in use, as in a nested query, gets statements of its own.</summary>
    public Script Rent(string text)
    {
        if (!_scripts.TryGetValue(text, out Script? script) && text.Length <= MaxCharacters / 8)
        {
            while (_scripts.Count >= MaxScripts || _characters + text.Length > MaxCharacters)
            {
                Evict(_scripts.Values.MinBy(static s => s.LastUse)!);
            }

            _scripts.Add(text, script = new Script(text) { IsCached = true });
            _characters += text.Length;
        }

        script = script is null or { IsRented: true } ? new Script(text) : script;
        (script.IsRented, script.LastUse) = (true, ++_uses);
        return script;
    }

    public static void Return(Script script)
    {
        script.IsRented = false;
        if (!script.IsCached)
        {
            script.Statements.ForEach(static statement => _ = Sqlite3.sqlite3_finalize(statement.Handle));
            script.Statements.Clear();
        }
    }

    public void Evict(Script script)
    {
        if (script.IsCached)
        {
            _scripts.Remove(script.Text);
            _characters -= script.Text.Length;
            script.IsCached = false;
            if (!script.IsRented)
            {
                Return(script);
            }
        }
    }

    /// <summary>SQLite would adapt the statements to a new schema by itself, but the rules would not see that.</summary>
    public void Clear()
    {
        foreach (Script script in _scripts.Values.ToArray())
        {
            Evict(script);
        }
    }
}
