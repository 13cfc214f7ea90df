using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;

namespace RaftActors.Transport.Connections;

/// <summary>
/// Sends length-prefixed frames to one connection. The thread that writes a frame also sends it, as long as the socket has space. Frames
/// that are written meanwhile wait, up to a limit, and are sent together. Thread-safe.
/// </summary>
/// <param name="channel">The socket to send to.</param>
/// <param name="highWaterMark">The most bytes that may wait. A single frame is accepted whatever its size.</param>
/// <param name="bigEndian">The byte order of the length prefix.</param>
/// <param name="fail">Called when sending fails; nothing is sent after that.</param>
/// <param name="tryStartThread">Runs work that waits for a full socket. If it declines, the thread pool continues the sending.</param>
internal sealed class FrameWriter(
    ByteChannel channel, int highWaterMark, bool bigEndian, Action<Exception> fail, Func<Action, bool> tryStartThread)
{
    /// <summary>The size in bytes of the buffer in which small frames are gathered, so that they need only one send.</summary>
    private const int BufferSize = 64 * 1024;

    /// <summary>
    /// The most bytes of a large part that are sent with one call. The channel copies what a full socket does not take, and this limit
    /// keeps that copy off the large object heap.
    /// </summary>
    private const int MaxChunk = 80 * 1024;

    /// <summary>Guards <see cref="_waiting"/> and the flags that decide which thread sends. It is not held while sending.</summary>
    private readonly Lock _gate = new();

    /// <summary>The parts of the accepted frames that the sending thread has not taken yet, in order.</summary>
    private List<Part> _waiting = [];

    /// <summary>
    /// The parts that the sending thread is working through. When they are sent, it swaps this list with <see cref="_waiting"/>.
    /// </summary>
    private List<Part> _taken = [];

    /// <summary>The index in <see cref="_taken"/> of the first part that has not been sent completely.</summary>
    private int _next;

    /// <summary>
    /// The payload bytes that were accepted, and not passed to the channel yet. New frames are refused above the high-water mark.
    /// </summary>
    private long _waitingBytes;

    /// <summary>
    /// True while a thread has the job of sending. Other threads then only queue their frames, so the channel has one sender.
    /// </summary>
    private bool _isSending;

    /// <summary>True once <see cref="CompleteAsync"/> was called or sending has failed. No frame is accepted after that.</summary>
    private bool _isClosed;

    /// <summary>
    /// Completes when the last accepted frame is sent, or sending has failed. Null unless <see cref="CompleteAsync"/> had to wait.
    /// </summary>
    private TaskCompletionSource? _drained;

    /// <summary>The payload bytes that were accepted, and not passed to the channel yet. Any thread may read it.</summary>
    public long WaitingBytes => Interlocked.Read(ref _waitingBytes);

    /// <summary>
    /// Sends or queues one frame, without blocking. Returns false, and takes nothing, if too many bytes wait or the writer is closed.
    /// </summary>
    public bool Write(ByteString frame) => Write([frame.Memory]);

    /// <summary>
    /// Sends or queues one frame that consists of several parts, without blocking. The parts are not copied, and must not change
    /// afterwards. The calling thread sends unless another one is doing so.
    /// </summary>
    /// <returns>False if too many bytes wait or the writer is closed. The frame is not taken then.</returns>
    public bool Write(ReadOnlySpan<ReadOnlyMemory<byte>> parts)
    {
        int length = 0;
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            length += part.Length;
        }

        lock (_gate)
        {
            long bytes = WaitingBytes;
            bool isFull = bytes > 0 && bytes + length > highWaterMark;
            if (_isClosed || isFull)
            {
                return false;
            }

            for (int i = 0; i < parts.Length; i++)
            {
                _waiting.Add(new Part(parts[i], i == 0 ? length : null));
            }

            Interlocked.Add(ref _waitingBytes, length);
            if (_isSending)
            {
                return true;
            }

            _isSending = true;
        }

        SendWaiting(mayBlock: false);
        return true;
    }

    /// <summary>Refuses further frames, and returns a task that completes when the accepted ones are sent, or sending has failed.</summary>
    public Task CompleteAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            if (!_isSending)
            {
                return Task.CompletedTask;
            }

            _drained ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _drained.Task;
        }
    }

    /// <summary>
    /// Sends all queued frames. When the socket is full, a dedicated thread (<paramref name="mayBlock"/>) waits for it, while a writing
    /// thread hands the job to the background and returns.
    /// </summary>
    private void SendWaiting(bool mayBlock)
    {
        try
        {
            while (!SendUntilFull())
            {
                if (!mayBlock)
                {
                    ContinueInBackground();
                    return;
                }

                channel.Flush();
            }
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    /// <summary>
    /// Hands the sending over when the socket is full, so that the writing thread does not block: to a dedicated thread if one is
    /// available, otherwise to the thread pool.
    /// </summary>
    private void ContinueInBackground()
    {
        if (!tryStartThread(() => SendWaiting(mayBlock: true)))
        {
            _ = SendWaitingAsync();
        }
    }

    /// <summary>
    /// Sends all queued frames, and awaits the socket whenever it is full. It is used when no dedicated thread is available.
    /// </summary>
    private async Task SendWaitingAsync()
    {
        try
        {
            while (!SendUntilFull())
            {
                await channel.FlushAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    /// <summary>Sends queued frames until none is left or the socket is full.</summary>
    /// <returns>
    /// True if everything is sent, and the caller is no longer the sender. False if it has to flush the channel and call again.
    /// </returns>
    private bool SendUntilFull()
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferSize);
        try
        {
            while (!channel.HasBacklog)
            {
                if (_next == _taken.Count && !TakeWaiting())
                {
                    return true;
                }

                channel.Send(TakeChunk(buffer));
            }

            return false;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>
    /// Stops for good after a failed send: drops the waiting frames, refuses new ones, and reports the cause to the connection.
    /// </summary>
    private void Fail(Exception cause)
    {
        lock (_gate)
        {
            _isClosed = true;
            _isSending = false;
            _waiting = [];
            _drained?.TrySetResult();
        }

        fail(cause);
    }

    /// <summary>Takes the parts that were queued meanwhile, when the previous ones are sent.</summary>
    /// <returns>False if there are none. The calling thread is then no longer the sender.</returns>
    private bool TakeWaiting()
    {
        lock (_gate)
        {
            _taken.Clear();
            _next = 0;
            if (_waiting.Count == 0)
            {
                _isSending = false;
                _drained?.TrySetResult();
                return false;
            }

            (_waiting, _taken) = (_taken, _waiting);
            return true;
        }
    }

    /// <summary>
    /// Returns the next bytes to send. Small parts and length prefixes are gathered in <paramref name="buffer"/>. A large part that needs
    /// no prefix is returned in slices of its own memory, without a copy.
    /// </summary>
    private ReadOnlySpan<byte> TakeChunk(Span<byte> buffer)
    {
        if (_taken[_next] is { FrameLength: null, Bytes.Length: >= BufferSize })
        {
            return TakeBytes(MaxChunk);
        }

        int filled = 0;
        while (_next < _taken.Count && buffer.Length - filled >= FrameReader.PrefixSize)
        {
            if (_taken[_next].FrameLength is { } length)
            {
                WriteLength(buffer[filled..], length);
                filled += FrameReader.PrefixSize;
            }

            ReadOnlySpan<byte> bytes = TakeBytes(buffer.Length - filled);
            bytes.CopyTo(buffer[filled..]);
            filled += bytes.Length;
        }

        return buffer[..filled];
    }

    /// <summary>
    /// Consumes and returns up to <paramref name="maxBytes"/> of the current part. What is left of it stays current, without a length
    /// prefix; a finished part is released.
    /// </summary>
    private ReadOnlySpan<byte> TakeBytes(int maxBytes)
    {
        ReadOnlyMemory<byte> bytes = _taken[_next].Bytes;
        int taken = Math.Min(bytes.Length, maxBytes);
        if (taken < bytes.Length)
        {
            _taken[_next] = new Part(bytes[taken..], FrameLength: null);
        }
        else
        {
            _taken[_next] = default;
            _next++;
        }

        Interlocked.Add(ref _waitingBytes, -taken);
        return bytes.Span[..taken];
    }

    /// <summary>Writes a frame's four-byte length prefix in the configured byte order.</summary>
    private void WriteLength(Span<byte> prefix, int length)
    {
        if (bigEndian)
        {
            BinaryPrimitives.WriteInt32BigEndian(prefix, length);
        }
        else
        {
            BinaryPrimitives.WriteInt32LittleEndian(prefix, length);
        }
    }

    /// <summary>Bytes that wait to be sent.</summary>
    /// <param name="Bytes">A frame, or a part of one.</param>
    /// <param name="FrameLength">The length of the whole frame if this part begins it, and so needs the prefix; otherwise null.</param>
    private readonly record struct Part(ReadOnlyMemory<byte> Bytes, int? FrameLength);
}
