using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite;

/// <summary>Opens the views of long queries, and leaves gaps between them: the WAL cannot restart while one of them reads it.</summary>
internal sealed class QueryViews(string file, StoreOptions options, object owner, FailureLatch failure, CancellationToken closing)
{
    private readonly List<(QueryView View, bool BeganOnLongWal)> _views = [];

    /// <inheritdoc cref="IQueryStore.PrepareForView"/>
    public bool Prepare(Checkpointer checkpointer)
    {
        _views.RemoveAll(static entry => !entry.View.IsOpen);

        // A chain of overlapping queries is broken, but nobody waits for the one query that has let the WAL grow.
        return _views.Count == 0 ? checkpointer.TryCatchUp() : _views.Exists(static entry => !entry.BeganOnLongWal);
    }

    public QueryView Open(OpenDatabase writer, IRunningQuery query)
    {
        _views.RemoveAll(static entry => !entry.View.IsOpen);
        QueryView view = Connect(writer, owner, query);
        _views.Add((view, _views.Count > 0 && writer.Checkpointer.Frames > options.FramesUnderQueries));
        writer.Checkpointer.OnLongQueryStarted();
        return view;
    }

    /// <summary>Thread-safe. No batch is committed during a migration, so the WAL needs no gap.</summary>
    public QueryView OpenForAnyOwner(OpenDatabase writer, IRunningQuery query) => Connect(writer, null, query);

    private QueryView Connect(OpenDatabase writer, object? connection, IRunningQuery query)
    {
        Database db = new(file, Database.ReadOnly, ClockVfs.Over(options.Vfs));
        try
        {
            // The last pragma takes the snapshot. None of them parses the schema, which is left to the query's own thread.
            db.Execute(FormattableString.Invariant($"PRAGMA temp_store = {writer.TempStore}; BEGIN; PRAGMA schema_version"));
            return new QueryView(db, connection, query, failure, closing);
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }
}
