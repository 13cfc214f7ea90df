using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Ado;

/// <summary>Runs the statements of a command one after the other. Each row is copied, so the getters never touch native memory.</summary>
internal sealed class StateReader : RowReader, IOpenReader
{
    private readonly StateParameters _parameters;
    private Session _session;
    private Script _script;
    private int _nextStatement;
    private Statement? _statement;
    private bool _isStepping;
    private bool _isClosed;
    private int _changes = -1;
    private object[]? _first;
    private object[]? _row;
    private bool _isBeforeFirst;
    private Queue<object[]>? _buffered;
    private SqliteException? _errorAfterBuffered;

    // What it takes to run the statement up to the same row on another connection. The values are set from a move until then.
    private (DateTimeOffset, RandomState) _environment;
    private long _rowsRead;
    private object?[]? _movedValues;

    public StateReader(Session session, string text, StateParameters parameters)
    {
        (_session, _parameters) = (session, parameters);
        using (Lock())
        {
            session.CheckAccess();
            _script = session.Cache.Rent(text);
            session.Add(this);
            Advance();
        }
    }

    public override bool IsClosed => _isClosed;

    public override int RecordsAffected => _changes;

    public override string[]? Columns => _statement?.Columns;

    public override string?[]? DeclaredTypes => _statement?.DeclaredTypes;

    public override object[]? First => _first;

    public override object[]? Row => _row;

    /// <inheritdoc cref="Session.FollowsSqlite"/>
    public bool FollowsSqlite => _session.FollowsSqlite;

    /// <summary>One for each column of the current result. Only for the sessions of clients, whose readers never move.</summary>
    public ColumnOrigin?[] FindOrigins()
    {
        using (Lock())
        {
            CheckOpen();
            return [.. Enumerable.Range(0, FieldCount).Select(i => ColumnOrigin.Of(_session.Database, _statement!.Handle, i))];
        }
    }

    public override bool Read()
    {
        using (Lock())
        {
            CheckOpen();
            _row = _isBeforeFirst ? _first : NextRow();
            _isBeforeFirst = false;
            return _row is not null;
        }
    }

    public override bool NextResult()
    {
        using (Lock())
        {
            CheckOpen();
            return Advance();
        }
    }

    /// <summary>Runs the remaining statements, as other providers do.</summary>
    public override void Close()
    {
        using (Lock())
        {
            try
            {
                while (!_isClosed && (_nextStatement < _script.Statements.Count || !_script.Rest.IsEmpty))
                {
                    CheckOpen();
                    Advance();
                }
            }
            finally
            {
                Abandon();
            }
        }
    }

    public override void Discard()
    {
        using (Lock())
        {
            Abandon();
        }
    }

    public void Abandon()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            EndStatement();
            _session.Remove(this);
            StatementCache.Return(_script);
        }
    }

    public void MoveTo(Session session)
    {
        object?[] values = [.. _statement?.Values ?? []];
        ResetStatement();
        _session.Remove(this);
        StatementCache.Return(_script);
        (_session, _script, _movedValues) = (session, session.Cache.Rent(_script.Text), values);
        session.Add(this);
    }

    public void Buffer()
    {
        try
        {
            while (Step() is { } row)
            {
                (_buffered ??= new()).Enqueue(row);
            }
        }
        catch (SqliteException e)
        {
            _errorAfterBuffered = e;
        }
    }

    private void CheckOpen()
    {
        if (_isClosed)
        {
            throw new InvalidOperationException("The reader is closed. It is valid only within the command or query that has opened it.");
        }

        _session.CheckAccess();
    }

    /// <summary>Runs statements up to the next that has columns. An error closes the reader.</summary>
    private bool Advance()
    {
        try
        {
            for (EndStatement(); _session.StatementOf(_script, _nextStatement) is { } statement; EndStatement())
            {
                _nextStatement++;
                _statement = statement;
                _parameters.Bind(_session, statement);
                _session.Start(statement);
                (_environment, _rowsRead) = (statement.Environment, 0);
                if (!statement.Writes)
                {
                    _isStepping = true;
                }
                else if (((WriteSession)_session).Write(statement, out _buffered) is >= 0 and var changes)
                {
                    _changes = Math.Max(_changes, 0) + changes;
                }

                if (FollowsSqlite && (statement.Writes || statement.Columns is []))
                {
                    // Only a text of queries reports -1.
                    _changes = Math.Max(_changes, 0);
                }

                (_first, _isBeforeFirst) = (NextRow(), true);
                if (statement.Columns.Length > 0)
                {
                    return true;
                }
            }

            return false;
        }
        catch
        {
            Abandon();
            throw;
        }
    }

    private object[]? NextRow() => _buffered is { Count: > 0 } ? _buffered.Dequeue() : _errorAfterBuffered is { } e ? throw e : Step();

    private object[]? Step()
    {
        if (!_isStepping)
        {
            return null;
        }

        // After its end or an error, the statement would start again.
        _isStepping = false;
        object[]? row = _movedValues is null ? _session.Read(_statement!) : Resume();
        if (_session.IsMoving)
        {
            _session.Move();
            row = Resume();
        }

        _rowsRead++;
        _isStepping = row is not null;
        return row;
    }

    /// <summary>After a move, runs the statement again, and passes over the rows that the handler has had.</summary>
    private object[]? Resume()
    {
        _session.CheckAccess();
        Statement statement = _session.StatementOf(_script, _nextStatement - 1)!;
        _session.Database.BindValues(statement.Handle, _movedValues!);
        (_statement, _movedValues, statement.Environment) = (statement, null, _environment);
        object[]? row = _session.Read(statement);
        for (long i = 0; i < _rowsRead && row is not null; i++)
        {
            row = _session.Read(statement);
        }

        return row;
    }

    private void EndStatement()
    {
        ResetStatement();
        (_statement, _first, _row, _buffered, _errorAfterBuffered, _movedValues, _isStepping) = (null, null, null, null, null, null, false);
    }

    private void ResetStatement()
    {
        if (_statement is not null && _movedValues is null)
        {
            _ = sqlite3_reset(_statement.Handle);
            _ = sqlite3_clear_bindings(_statement.Handle);
            Array.Clear(_statement.Values);
        }
    }

    private Locked Lock()
    {
        _session.Gate.Enter();
        return new Locked(this);
    }

    /// <summary>Unlike a <c>lock</c> statement, it releases the gate of the session that the reader has by then.</summary>
    private readonly struct Locked(StateReader reader) : IDisposable
    {
        public void Dispose() => reader._session.Gate.Exit();
    }
}
