using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;

namespace RaftActors.Transport.Connections;

/// <summary>
/// Sends frames on the thread that writes them as long as the peer takes them. What is written meanwhile waits, up to a bound, and leaves
/// together.
/// </summary>
/// <param name="channel">Where they go.</param>
/// <param name="highWaterMark">Bytes that may wait; one frame always may.</param>
/// <param name="bigEndian">Order of the bytes of the length.</param>
/// <param name="fail">Called when sending fails; nothing is sent after that.</param>
/// <param name="tryStartThread">Runs work that waits for a full socket. If it declines, the thread pool continues the sending.</param>
internal sealed class FrameWriter(
    ByteChannel channel, int highWaterMark, bool bigEndian, Action<Exception> fail, Func<Action, bool> tryStartThread)
{
    private const int BufferSize = 64 * 1024;

    // The channel copies what a full socket does not take. This keeps that copy off the large object heap.
    private const int MaxChunk = 80 * 1024;

    private readonly Lock _gate = new();
    private List<Part> _waiting = [];

    // The parts that the current sender has taken, and the first of them that is not sent completely.
    private List<Part> _leaving = [];
    private int _next;
    private long _bytes;
    private bool _sending;
    private bool _complete;
    private TaskCompletionSource? _done;

    /// <summary>Bytes that wait for the peer.</summary>
    public long WaitingBytes => Interlocked.Read(ref _bytes);

    /// <summary>False: there is no room at the moment, and the frame is not taken.</summary>
    public bool Write(ByteString frame) => Write([frame.Memory]);

    /// <summary>The same for a frame in parts, which must not change afterwards.</summary>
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
            if (_complete || (bytes > 0 && bytes + length > highWaterMark))
            {
                return false;
            }

            for (int i = 0; i < parts.Length; i++)
            {
                _waiting.Add(new Part(parts[i], i == 0 ? length : null));
            }

            Interlocked.Add(ref _bytes, length);
            if (_sending)
            {
                return true;
            }

            _sending = true;
        }

        SendWaiting(mayBlock: false);
        return true;
    }

    /// <summary>Takes no more frames; completes when those taken are sent, or cannot be.</summary>
    public Task CompleteAsync()
    {
        lock (_gate)
        {
            _complete = true;
            if (!_sending)
            {
                return Task.CompletedTask;
            }

            _done ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _done.Task;
        }
    }

    private void SendWaiting(bool mayBlock)
    {
        try
        {
            while (!SendUntilFull())
            {
                if (!mayBlock)
                {
                    SendElsewhere();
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

    private void SendElsewhere()
    {
        if (!tryStartThread(() => SendWaiting(mayBlock: true)))
        {
            _ = SendWaitingAsync();
        }
    }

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

    /// <summary>True if everything is sent, and the caller is no longer the sender. False if it has to flush the channel.</summary>
    private bool SendUntilFull()
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferSize);
        try
        {
            while (!channel.HasBacklog)
            {
                if (_next == _leaving.Count && !TakeWaiting())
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

    private void Fail(Exception cause)
    {
        lock (_gate)
        {
            _complete = true;
            _sending = false;
            _waiting = [];
            _done?.TrySetResult();
        }

        fail(cause);
    }

    private bool TakeWaiting()
    {
        lock (_gate)
        {
            _leaving.Clear();
            _next = 0;
            if (_waiting.Count == 0)
            {
                _sending = false;
                _done?.TrySetResult();
                return false;
            }

            (_waiting, _leaving) = (_leaving, _waiting);
            return true;
        }
    }

    // The rest of a large part goes out from where it lies. Small parts are gathered in the buffer.
    private ReadOnlySpan<byte> TakeChunk(Span<byte> buffer)
    {
        if (_leaving[_next] is { FrameLength: null, Bytes.Length: >= BufferSize })
        {
            return TakeBytes(MaxChunk);
        }

        int filled = 0;
        while (_next < _leaving.Count && buffer.Length - filled >= FrameReader.PrefixSize)
        {
            if (_leaving[_next].FrameLength is { } length)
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

    private ReadOnlySpan<byte> TakeBytes(int most)
    {
        ReadOnlyMemory<byte> bytes = _leaving[_next].Bytes;
        int taken = Math.Min(bytes.Length, most);
        if (taken < bytes.Length)
        {
            _leaving[_next] = new Part(bytes[taken..], FrameLength: null);
        }
        else
        {
            _leaving[_next++] = default;
        }

        Interlocked.Add(ref _bytes, -taken);
        return bytes.Span[..taken];
    }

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

    /// <param name="Bytes">A frame, or a part of one.</param>
    /// <param name="FrameLength">Null unless the part begins its frame.</param>
    private readonly record struct Part(ReadOnlyMemory<byte> Bytes, int? FrameLength);
}
