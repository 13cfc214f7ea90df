using System.Buffers;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Plain;

/// <summary>Splits SQL in UTF-8 into its statements, and holds only one of them in memory.</summary>
internal sealed class DumpReader(Stream text)
{
    /// <summary>SQLite's limit for a statement.</summary>
    private const int MaxBytes = 1_000_000_000;

    private readonly byte[] _buffer = new byte[1 << 16];
    private readonly ArrayBufferWriter<byte> _statement = new();
    private int _at;
    private int _end;
    private long _line = 1;

    // Decided by the first line, so that the line breaks within the texts of a file with LF stay as they are.
    private bool? _hasCrLf;

    /// <summary>Where the current statement starts.</summary>
    public long Line { get; private set; }

    /// <summary>Without the comments before it.</summary>
    public ReadOnlySpan<byte> Statement => _statement.WrittenSpan;

    /// <summary>False at the end. The last statement needs no semicolon.</summary>
    /// <exception cref="FormatException">The statement has no end.</exception>
    public bool Read()
    {
        _statement.ResetWrittenCount();
        for (int next; (next = Take()) >= 0;)
        {
            bool isComment = (next, Peek()) is ('-', '-') or ('/', '*');
            if (_statement.WrittenCount == 0)
            {
                Line = _line;
                if (isComment)
                {
                    SkipComment(next);
                    _statement.ResetWrittenCount();
                }

                if (isComment || next is ' ' or (>= '\t' and <= '\r') or ';')
                {
                    continue;
                }
            }

            Keep(next);
            if (isComment)
            {
                SkipComment(next);
            }
            else if (next is '\'' or '"' or '`' or '[' && !KeepThrough(next == '[' ? ']' : next))
            {
                throw new FormatException("the file ends within a quoted text or name of this statement. It may be truncated");
            }
            else if (next == ';' && IsComplete())
            {
                return true;
            }
        }

        return _statement.WrittenCount > 0;
    }

    private bool IsComplete() =>
        SqlTokens.Of(Statement, limit: 3) is not (["CREATE", "TRIGGER", ..] or ["CREATE", "TEMP" or "TEMPORARY", "TRIGGER"])
        || SqlTokens.Of(Statement) is [.., ";", "END", ";"];

    private void SkipComment(int first)
    {
        Keep(Take());
        if (first == '-')
        {
            KeepThrough('\n');
            return;
        }

        while (KeepThrough('*'))
        {
            if (Peek() == '/')
            {
                Keep(Take());
                return;
            }
        }
    }

    private bool KeepThrough(int last)
    {
        for (int next; (next = Take()) >= 0;)
        {
            Keep(next);
            if (next == last)
            {
                return true;
            }
        }

        return false;
    }

    private void Keep(int next)
    {
        _statement.GetSpan(1)[0] = _statement.WrittenCount < MaxBytes
            ? (byte)next
            : throw new FormatException($"this statement is longer than SQLite's limit of {MaxBytes} bytes");
        _statement.Advance(1);
    }

    private int Take()
    {
        int next = Peek();
        _at += next < 0 ? 0 : 1;
        if (next == '\r' && Peek() == '\n' && (_hasCrLf ??= true))
        {
            (next, _at) = ('\n', _at + 1);
        }

        if (next == '\n')
        {
            _hasCrLf ??= false;
            _line++;
        }

        return next;
    }

    private int Peek()
    {
        if (_at == _end)
        {
            (_at, _end) = (0, text.Read(_buffer));
        }

        return _at < _end ? _buffer[_at] : -1;
    }
}
