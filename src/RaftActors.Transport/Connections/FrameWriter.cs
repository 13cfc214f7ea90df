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
internal sealed class FrameWriter(ByteChannel channel, int highWaterMark, bool bigEndian, Action<Exception> fail)
{
    private const int BufferSize = 64 * 1024;

    private readonly Lock _gate = new();
    private List<Part> _waiting = [];
    private List<Part> _leaving = [];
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

        _ = SendWaitingAsync();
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

    private async Task SendWaitingAsync()
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferSize);
        try
        {
            while (TakeWaiting())
            {
                await SendAsync(buffer).ConfigureAwait(false);
            }

            ArrayPool<byte>.Shared.Return(buffer);
        }
        catch (Exception e)
        {
            // The buffer is left to the collector: whether the system has let go of it is not known.
            lock (_gate)
            {
                _complete = true;
                _sending = false;
                _waiting = [];
                _done?.TrySetResult();
            }

            fail(e);
        }
    }

    private bool TakeWaiting()
    {
        lock (_gate)
        {
            _leaving.Clear();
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

    private async ValueTask SendAsync(byte[] buffer)
    {
        int filled = 0;
        for (int i = 0; i < _leaving.Count; i++)
        {
            (ReadOnlyMemory<byte> part, int? frameLength) = _leaving[i];
            _leaving[i] = default;
            if (frameLength is { } length)
            {
                if (buffer.Length - filled < FrameReader.PrefixSize)
                {
                    await channel.SendAsync(buffer.AsMemory(0, filled)).ConfigureAwait(false);
                    filled = 0;
                }

                WriteLength(buffer.AsSpan(filled), length);
                filled += FrameReader.PrefixSize;
            }

            int fits = Math.Min(part.Length, buffer.Length - filled);
            part.Span[..fits].CopyTo(buffer.AsSpan(filled));
            filled += fits;
            if (fits < part.Length)
            {
                await channel.SendAsync(buffer.AsMemory(0, filled)).ConfigureAwait(false);
                filled = await SendRestAsync(part[fits..], buffer).ConfigureAwait(false);
            }

            Interlocked.Add(ref _bytes, -part.Length);
        }

        await channel.SendAsync(buffer.AsMemory(0, filled)).ConfigureAwait(false);
    }

    // A large rest goes out from where it lies, a small one with what follows. Answers how much of the buffer is filled.
    private async ValueTask<int> SendRestAsync(ReadOnlyMemory<byte> rest, byte[] buffer)
    {
        if (rest.Length < buffer.Length)
        {
            rest.CopyTo(buffer);
            return rest.Length;
        }

        await channel.SendAsync(rest).ConfigureAwait(false);
        return 0;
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
