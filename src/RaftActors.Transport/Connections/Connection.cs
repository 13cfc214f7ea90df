using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using RaftActors.Logs;
using RaftActors.Transport.Configuration;
using WriteParts = System.Func<System.ReadOnlySpan<System.ReadOnlyMemory<byte>>, bool>;

namespace RaftActors.Transport.Connections;

/// <summary>
/// One TCP or TLS connection with a peer, as Akka.Remote sees it. It sends payloads as length-prefixed frames, and passes received frames
/// to its listener, from a thread of its own if one is available.
/// </summary>
internal sealed class Connection : AssociationHandle, IServiceProvider
{
    /// <summary>How long each step of an orderly close may take: sending the last frames, and waiting for the peer to close too.</summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The socket, with or without TLS, through which this connection sends and receives.</summary>
    private readonly ByteChannel _channel;

    /// <summary>Queues outgoing payloads, and sends each to the channel with a length prefix.</summary>
    private readonly FrameWriter _writer;

    /// <summary>Splits the received bytes into frames, and passes each to <see cref="Receive"/>.</summary>
    private readonly FrameReader _reader;

    /// <summary>
    /// The transport's limited supply of dedicated threads, on which a connection can wait for its socket without the thread pool.
    /// </summary>
    private readonly ConnectionThreads _threads;

    /// <summary>The name of this connection's dedicated threads, with the peer's address, for debuggers and dumps.</summary>
    private readonly string _threadName;

    private readonly LogLines _log;

    /// <summary>Completed by <see cref="End"/> when the socket is closed.</summary>
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Gets the received frames and the end of the connection. Null until it registers; nothing is read before that.</summary>
    private volatile IHandleEventListener? _listener;

    /// <summary>
    /// True once this side has begun an orderly close. Received frames are dropped from then on, and errors are not logged.
    /// </summary>
    private volatile bool _isLeaving;

    /// <summary>
    /// True once the transport adapter above this connection has found that the peer is a member of the cluster. The connection may then
    /// use the reserve of dedicated threads, so that consensus does not depend on the thread pool.
    /// </summary>
    private volatile bool _isPreferred;

    /// <summary>
    /// 1 once <see cref="End"/> has begun, otherwise 0. It is exchanged atomically, so that the connection ends only once.
    /// </summary>
    private int _hasEnded;

    /// <summary>
    /// 1 once the listener has been told that the connection has ended, otherwise 0. It is exchanged atomically, so that the listener is
    /// told only once.
    /// </summary>
    private int _isListenerTold;

    /// <summary>
    /// The reason that the listener is given for the end: <c>Shutdown</c> if the socket was reset or aborted, otherwise <c>Unknown</c>.
    /// </summary>
    private DisassociateInfo _endReason = DisassociateInfo.Unknown;

    /// <summary>Wraps an established channel. It can send at once, and begins to read when a listener registers.</summary>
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

    /// <summary>The bytes of written payloads that have not been passed to the channel yet.</summary>
    public long WaitingBytes => _writer.WaitingBytes;

    /// <summary>
    /// Gives an adapter above this transport extra features by their type, so that it need not reference this assembly. These are the
    /// peer's validated <see cref="X509Certificate2"/>, a function like <see cref="Write"/> for a payload in several parts, and an
    /// <see cref="Action"/> that gives this connection precedence for threads. Null for any other type.
    /// </summary>
    public object? GetService(Type serviceType) => serviceType switch
    {
        _ when serviceType == typeof(X509Certificate2) => (_channel as TlsChannel)?.PeerCertificate,
        _ when serviceType == typeof(WriteParts) => new WriteParts(_writer.Write),
        _ when serviceType == typeof(Action) => new Action(() => _isPreferred = true),
        _ => null,
    };

    /// <summary>
    /// Sends a payload as one frame, without blocking. Returns false, and takes nothing, if too many bytes are waiting or the connection is
    /// closing.
    /// </summary>
    public override bool Write(ByteString payload) => _writer.Write(payload);

    /// <summary>Begins an orderly close of the connection for Akka.Remote, and does not wait for it.</summary>
    [Obsolete("Use the method that states reasons to make sure disassociation reasons are logged.")]
    public override void Disassociate() => _ = LeaveAsync();

    /// <summary>
    /// Closes the connection in an orderly way: sends the queued frames, shuts down the sending direction, and waits for the peer to close
    /// too. Each step has a timeout. A second call only waits for the close.
    /// </summary>
    public async Task LeaveAsync()
    {
        if (_isLeaving)
        {
            await Closed.ConfigureAwait(false);
            return;
        }

        _isLeaving = true;
        try
        {
            await _writer.CompleteAsync().WaitAsync(CloseTimeout).ConfigureAwait(false);
            await _channel.FinishSendingAsync().AsTask().WaitAsync(CloseTimeout).ConfigureAwait(false);

            // Closing a socket with unread input resets it, which discards what the peer has not read yet.
            if (_listener is not null)
            {
                await Closed.WaitAsync(CloseTimeout).ConfigureAwait(false);
            }
        }
        catch (Exception)
        {
            // The peer is too slow or gone. The connection is closed all the same.
        }

        End(null);
    }

    /// <summary>
    /// Begins to read once the listener has registered: on a dedicated thread if one is available, otherwise on the thread pool. If the
    /// connection has already ended, the listener is only told that.
    /// </summary>
    private void Start(IHandleEventListener listener)
    {
        _listener = listener;
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _hasEnded) != 0)
        {
            ReportDisassociated();
            return;
        }

        if (!TryStartThread(Read))
        {
            _ = ReadAsync();
        }
    }

    /// <summary>
    /// Runs blocking work of this connection on a new dedicated thread. False if none is available; the caller then uses the thread pool.
    /// </summary>
    private bool TryStartThread(Action work) => _threads.TryStart(_threadName, work, _isPreferred);

    /// <summary>
    /// The receive loop on a dedicated thread: feeds the bytes from the channel to the frame reader until the peer closes or an error
    /// occurs, and then ends the connection.
    /// </summary>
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

    /// <summary>
    /// The receive loop on the thread pool, for a connection without a dedicated thread. Once the connection is preferred and gets such a
    /// thread, <see cref="Read"/> takes over.
    /// </summary>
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

    /// <summary>Passes a received frame to the listener, unless this side is closing the connection.</summary>
    private void Receive(ByteString frame)
    {
        if (!_isLeaving)
        {
            _listener?.Notify(new InboundPayload(frame));
        }
    }

    /// <summary>
    /// Closes the socket at once, without sending the queued frames, logs an unexpected error, and tells the listener. Only the first call
    /// has an effect.
    /// </summary>
    /// <param name="cause">The error that broke the connection; null if either side closed it.</param>
    private void End(Exception? cause)
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) != 0)
        {
            return;
        }

        _ = _writer.CompleteAsync();
        _channel.Dispose();
        bool isReset = cause?.GetBaseException() is SocketException
        {
            SocketErrorCode: SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown,
        };
        if (cause is not null && !_isLeaving)
        {
            _log.Ended(RemoteAddress, isReset, cause.FullMessage().TrimEnd('.'));
        }

        _endReason = isReset ? DisassociateInfo.Shutdown : DisassociateInfo.Unknown;
        Interlocked.MemoryBarrier();
        ReportDisassociated();
        _closed.TrySetResult();
    }

    /// <summary>
    /// Tells the listener, exactly once, that the connection has ended. Both <see cref="End"/> and <see cref="Start"/> call it, because the
    /// end may come before the listener registers.
    /// </summary>
    private void ReportDisassociated()
    {
        if (_listener is { } listener && Interlocked.Exchange(ref _isListenerTold, 1) == 0)
        {
            listener.Notify(new Disassociated(_endReason));
        }
    }
}
