using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>One end of a connection. As with TCP, a partition delays what is sent, and neither drops nor reorders it.</summary>
internal sealed class MemoryConnection : AssociationHandle
{
    private readonly Queue<(IHandleEvent Item, TimeSpan Sent)> _inbox = new();
    private readonly MemoryTransport _transport;
    private readonly Bottleneck _bottleneck = new();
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
        if (!_isClosed)
        {
            EventLoop.Current.Hash.Add(DiffersBetweenProcesses(payload.Span) ? [] : payload.Span);
            _transport.Machine.Network.Packets++;
            InboundPayload copy = new(ByteString.CopyFrom(payload.Span));
            int rate = Math.Min(_transport.Machine.BytesPerSecond, Other._transport.Machine.BytesPerSecond);
            _bottleneck.Pass(payload.Length, rate, () => Other.Receive(copy));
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
        _inbox.Enqueue((item, EventLoop.Current.Now));
        if (_inbox.Count == 1)
        {
            EventLoop.Current.After(TimeSpan.Zero, Deliver);
        }
    }

    private void Deliver()
    {
        Machine[] ends = [_transport.Machine, Other._transport.Machine];
        bool isCut = ends.Any(m => !m.IsKilled && (m.IsPartitioned || m.IsFrozen)) || ends[1].CutOffFrom.Contains(ends[0]);
        if (!_isClosed && (isCut || !ReadHandlerSource.Task.IsCompleted))
        {
            EventLoop.Current.After(TimeSpan.FromMilliseconds(isCut ? 50 : 2), Deliver);
            return;
        }

        List<IHandleEvent> items = [];
        TimeSpan sentBy = EventLoop.Current.Now - ends.Max(m => m.LinkDelay);
        while (_inbox.Count > 0 && _inbox.Peek().Sent <= sentBy)
        {
            items.Add(_inbox.Dequeue().Item);
        }

        if (_inbox.Count > 0)
        {
            EventLoop.Current.After(_inbox.Peek().Sent - sentBy, Deliver);
        }

        foreach (IHandleEvent item in items.Where(i => ReadHandlerSource.Task.IsCompleted && (!_isClosed || i is Disassociated)))
        {
            ReadHandlerSource.Task.Result.Notify(item);
        }
    }

    // Akka.Cluster's heartbeats carry the uptime of the process, and the report of a failed disk names its temporary folder.
    private bool DiffersBetweenProcesses(ReadOnlySpan<byte> packet) => _transport.Machine.Network.IsCompressed
        || packet.IndexOf("/heartbeatSender"u8) >= 0 || packet.IndexOf("raft-simulation-"u8) >= 0;
}
