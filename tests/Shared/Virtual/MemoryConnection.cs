using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>One end of a connection. As with TCP, a partition delays what is sent, and neither drops nor reorders it.</summary>
internal sealed class MemoryConnection : AssociationHandle
{
    private readonly Queue<IHandleEvent> _inbox = new();
    private readonly MemoryTransport _transport;
    private bool _isClosed;

    public MemoryConnection(MemoryTransport transport, Address local, Address remote)
        : base(local, remote)
    {
        _transport = transport;
        transport.Connections[this] = true;
    }

    public MemoryConnection Other { get; set; } = null!;

    public override bool Write(ByteString payload)
    {
        if (!Volatile.Read(ref _isClosed))
        {
            Other.Receive(new InboundPayload(ByteString.CopyFrom(payload.Span)));
        }

        return true;
    }

    [Obsolete("As in the base class.")]
    public override void Disassociate() => Close();

    public void Close()
    {
        if (!Interlocked.Exchange(ref _isClosed, true))
        {
            _transport.Connections.TryRemove(this, out _);
            Other.Receive(new Disassociated(DisassociateInfo.Unknown));
            Receive(new Disassociated(DisassociateInfo.Unknown));
        }
    }

    private void Receive(IHandleEvent item)
    {
        lock (_inbox)
        {
            _inbox.Enqueue(item);
            if (_inbox.Count == 1)
            {
                EventLoop.Instance.After(TimeSpan.Zero, Deliver);
            }
        }
    }

    private void Deliver()
    {
        bool isCut = new[] { _transport.Machine, Other._transport.Machine }.Any(m => m is { IsPartitioned: true, IsKilled: false });
        if (!_isClosed && (isCut || !ReadHandlerSource.Task.IsCompleted))
        {
            EventLoop.Instance.After(TimeSpan.FromMilliseconds(isCut ? 50 : 2), Deliver);
            return;
        }

        IHandleEvent[] items;
        lock (_inbox)
        {
            items = [.. _inbox];
            _inbox.Clear();
        }

        foreach (IHandleEvent item in items.Where(i => ReadHandlerSource.Task.IsCompleted && (!_isClosed || i is Disassociated)))
        {
            ReadHandlerSource.Task.Result.Notify(item);
        }
    }
}
