using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Logs;
using RaftActors.Transport.Configuration;
using WriteParts = System.Func<System.ReadOnlySpan<System.ReadOnlyMemory<byte>>, bool>;

namespace RaftActors.Transport.Connections;

/// <summary>One connection with a peer, as Akka.Remote sees it.</summary>
internal sealed class Connection : AssociationHandle, IServiceProvider
{
    // For the last messages to arrive, and for the peer to close too.
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(2);

    private readonly ByteChannel _channel;
    private readonly FrameWriter _writer;
    private readonly FrameReader _reader;
    private readonly ConnectionThreads _threads;
    private readonly string _threadName;
    private readonly LogLines _log;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile IHandleEventListener? _listener;
    private volatile bool _leaving;
    private volatile bool _isPreferred;
    private int _ended;
    private int _told;
    private DisassociateInfo _why = DisassociateInfo.Unknown;

    public Connection(
        ByteChannel channel, Address local, Address remote, TransportSettings settings, ConnectionThreads threads, LogLines log)
        : base(local, remote)
    {
        _channel = channel;
        _threads = threads;
        _threadName = $"raft-transport {remote}";
        _log = log;
        _writer = new FrameWriter(channel, settings.HighWaterMark, settings.BigEndian, End, TryStartThread);
        _reader = new FrameReader(settings.MaximumFrameSize, settings.BigEndian, Receive);
        _ = ReadHandlerSource.Task.ContinueWith(
            registered => Start(registered.Result),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously | TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default);
    }

    /// <summary>Completes when the socket is closed.</summary>
    public Task Closed => _closed.Task;

    /// <summary>Bytes that wait for the peer.</summary>
    public long WaitingBytes => _writer.WaitingBytes;

    /// <summary>
    /// For adapters, which need not reference this assembly: the peer's validated <see cref="X509Certificate2"/>, a function that is
    /// like <see cref="Write"/> for a payload in parts, and an <see cref="Action"/> that gives this connection precedence for threads.
    /// </summary>
    public object? GetService(Type serviceType) => serviceType switch
    {
        _ when serviceType == typeof(X509Certificate2) => (_channel as TlsChannel)?.PeerCertificate,
        _ when serviceType == typeof(WriteParts) => new WriteParts(_writer.Write),
        _ when serviceType == typeof(Action) => new Action(() => _isPreferred = true),
        _ => null,
    };

    public override bool Write(ByteString payload) => _writer.Write(payload);

    [Obsolete("Use the method that states reasons to make sure disassociation reasons are logged.")]
    public override void Disassociate() => _ = LeaveAsync();

    /// <summary>Sends what was written, then closes.</summary>
    public async Task LeaveAsync()
    {
        if (_leaving)
        {
            await Closed.ConfigureAwait(false);
            return;
        }

        _leaving = true;
        try
        {
            await _writer.CompleteAsync().WaitAsync(Farewell).ConfigureAwait(false);
            await _channel.FinishSendingAsync().AsTask().WaitAsync(Farewell).ConfigureAwait(false);

            // Closing with something unread would make the system throw away what the peer has not read yet.
            if (_listener is not null)
            {
                await Closed.WaitAsync(Farewell).ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            // The peer is too slow or gone; it ends here all the same.
        }

        End(null);
    }

    private void Start(IHandleEventListener listener)
    {
        _listener = listener;
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _ended) != 0)
        {
            TellListener();
            return;
        }

        if (!TryStartThread(Read))
        {
            _ = ReadAsync();
        }
    }

    private bool TryStartThread(Action work) => _threads.TryStart(_threadName, work, _isPreferred);

    private void Read()
    {
        try
        {
            while (_channel.Receive(_reader.Free.Span) is var received and > 0)
            {
                _reader.Add(received);
            }

            End(null);
        }
        catch (Exception e)
        {
            End(e);
        }
    }

    private async Task ReadAsync()
    {
        try
        {
            while (await _channel.ReceiveAsync(_reader.Free).ConfigureAwait(false) is var received and > 0)
            {
                _reader.Add(received);
                if (_isPreferred && TryStartThread(Read))
                {
                    return;
                }
            }

            End(null);
        }
        catch (Exception e)
        {
            End(e);
        }
    }

    private void Receive(ByteString frame)
    {
        if (!_leaving)
        {
            _listener?.Notify(new InboundPayload(frame));
        }
    }

    private void End(Exception? cause)
    {
        if (Interlocked.Exchange(ref _ended, 1) != 0)
        {
            return;
        }

        _ = _writer.CompleteAsync();
        _channel.Dispose();
        bool reset = cause?.GetBaseException() is SocketException
        {
            SocketErrorCode: SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown,
        };
        if (cause is not null && !_leaving)
        {
            _log.Ended(RemoteAddress, reset, cause.FullMessage().TrimEnd('.'));
        }

        _why = reset ? DisassociateInfo.Shutdown : DisassociateInfo.Unknown;
        Interlocked.MemoryBarrier();
        TellListener();
        _closed.TrySetResult();
    }

    // Once, whether the end or the listener comes first.
    private void TellListener()
    {
        if (_listener is { } listener && Interlocked.Exchange(ref _told, 1) == 0)
        {
            listener.Notify(new Disassociated(_why));
        }
    }
}
