using System.Buffers;
using System.Runtime.ExceptionServices;

namespace RaftActors.Internal.Values.Captures;

/// <summary>
/// Takes runs of consecutive items out of a <see cref="ValueWriter"/>'s buffer, so that the bytes of a large value are never in memory at
/// once. A run has no shared references, and never the first item of its collection. What remains is a valid value with fewer items.
/// This class only drops the runs.
/// </summary>
internal class ItemRuns(CancellationToken cancellation)
{
    /// <summary>Small enough that a run's objects die young, and that the writer which encodes it again is reused.</summary>
    public const int MinBytes = 16 << 10;

    private readonly ArrayBufferWriter<byte> _run = new();

    /// <summary>The writer reports any exception as a fault of the value. This one is not.</summary>
    public ExceptionDispatchInfo? Failure { get; private set; }

    /// <param name="written">The writer's buffer, which ends with the run.</param>
    /// <param name="start">The position of the comma before the run. The buffer is cut off there afterwards.</param>
    /// <param name="first">The declared shape of the items or keys.</param>
    /// <param name="second">That of the values, if the items are pairs.</param>
    public void Take(ReadOnlyMemory<byte> written, int start, Shape first, Shape? second)
    {
        try
        {
            cancellation.ThrowIfCancellationRequested();
            OnRun(written, start, first, second);
        }
        catch (Exception e)
        {
            Failure = ExceptionDispatchInfo.Capture(e);
            throw;
        }
    }

    /// <inheritdoc cref="Take"/>
    protected virtual void OnRun(ReadOnlyMemory<byte> written, int start, Shape first, Shape? second)
    {
    }

    /// <summary>The run as a JSON array, valid until the next call.</summary>
    protected ReadOnlyMemory<byte> AsArray(ReadOnlyMemory<byte> written, int start)
    {
        _run.ResetWrittenCount();
        _run.Write("["u8);
        _run.Write(written.Span[(start + 1)..]);
        _run.Write("]"u8);
        return _run.WrittenMemory;
    }
}
