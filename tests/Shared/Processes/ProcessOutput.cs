using System.Text;
using System.Threading.Channels;

namespace RaftActors.Tests.Shared.Processes;

/// <summary>Drains the output or the errors of a process, so that it never blocks on a full pipe. Thread-safe.</summary>
internal sealed class ProcessOutput
{
    private readonly StringBuilder _text = new();
    private readonly Channel<string> _unread = Channel.CreateUnbounded<string>();
    private readonly Action<string>? _onLine;

    public ProcessOutput(StreamReader pipe, Action<string>? onLine)
    {
        _onLine = onLine;
        Closed = Task.Run(() => DrainAsync(pipe));
    }

    public Task Closed { get; }

    /// <summary>Everything so far, including an unfinished line.</summary>
    public string Text
    {
        get
        {
            lock (_text)
            {
                return _text.ToString();
            }
        }
    }

    /// <summary>The next complete line; null once the pipe is closed. For one reader.</summary>
    public async Task<string?> ReadLineAsync() =>
        await _unread.Reader.WaitToReadAsync().ConfigureAwait(false) && _unread.Reader.TryRead(out string? line) ? line : null;

    private async Task DrainAsync(StreamReader pipe)
    {
        try
        {
            char[] buffer = new char[4096];
            string unfinished = "";
            while (await pipe.ReadAsync(buffer) is > 0 and int count)
            {
                string chunk = new(buffer, 0, count);
                lock (_text)
                {
                    _text.Append(chunk);
                }

                string[] lines = (unfinished + chunk).Split('\n');
                unfinished = lines[^1];
                foreach (string line in lines[..^1].Select(line => line.TrimEnd('\r')))
                {
                    _onLine?.Invoke(line);
                    _unread.Writer.TryWrite(line);
                }
            }
        }
        finally
        {
            _unread.Writer.Complete();
            pipe.Dispose();
        }
    }
}
