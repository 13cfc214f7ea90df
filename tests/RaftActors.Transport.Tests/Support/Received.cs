using System.Threading.Channels;
using Akka.Remote.Transport;

namespace RaftActors.Transport.Tests.Support;

/// <summary>What one connection tells its listener.</summary>
internal sealed class Received : IHandleEventListener
{
    private readonly Channel<IHandleEvent> _events = Channel.CreateUnbounded<IHandleEvent>();

    public Received(AssociationHandle connection) => connection.ReadHandlerSource.SetResult(this);

    /// <summary>The name of the thread that has delivered the latest event.</summary>
    public string? ThreadName { get; private set; }

    public void Notify(IHandleEvent ev)
    {
        ThreadName = Thread.CurrentThread.Name;
        _events.Writer.TryWrite(ev);
    }

    public async Task<byte[]> FrameAsync() => Assert.IsType<InboundPayload>(await NextAsync()).Payload.ToByteArray();

    public async Task EndAsync() => Assert.IsType<Disassociated>(await NextAsync());

    private async Task<IHandleEvent> NextAsync() => await _events.Reader.ReadAsync().AsTask().WaitAsync(TestNode.Long);
}
