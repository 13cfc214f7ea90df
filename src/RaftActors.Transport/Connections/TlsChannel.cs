using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace RaftActors.Transport.Connections;

/// <summary>A socket with TLS on it, after the handshake.</summary>
internal sealed class TlsChannel(Socket socket, SslStream stream) : ByteChannel(socket)
{
    /// <summary>Null if the peer was not asked for one.</summary>
    public X509Certificate2? PeerCertificate { get; } = stream.RemoteCertificate as X509Certificate2;

    public override int Receive(Span<byte> into) => stream.Read(into);

    public override ValueTask SendAsync(ReadOnlyMemory<byte> bytes) => stream.WriteAsync(bytes);

    public override ValueTask<int> ReceiveAsync(Memory<byte> into) => stream.ReadAsync(into);

    public override async ValueTask FinishSendingAsync()
    {
        await stream.ShutdownAsync().ConfigureAwait(false);
        await base.FinishSendingAsync().ConfigureAwait(false);
    }

    public override void Dispose()
    {
        base.Dispose();
        stream.Dispose();
    }
}
