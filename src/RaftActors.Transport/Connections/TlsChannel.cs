using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace RaftActors.Transport.Connections;

/// <summary>A socket with TLS on it, after the handshake.</summary>
internal sealed class TlsChannel(PlainChannel plain, SslStream stream) : ByteChannel
{
    /// <summary>Null if the peer was not asked for one.</summary>
    public X509Certificate2? PeerCertificate { get; } = stream.RemoteCertificate as X509Certificate2;

    public override bool HasBacklog => plain.HasBacklog;

    public override void Send(ReadOnlySpan<byte> bytes) => stream.Write(bytes);

    public override Task FlushAsync() => plain.FlushAsync();

    public override void Flush() => plain.Flush();

    public override int Receive(Span<byte> into) => stream.Read(into);

    public override ValueTask<int> ReceiveAsync(Memory<byte> into) => stream.ReadAsync(into);

    /// <summary>
    /// Sends no close_notify. <see cref="SslStream.ShutdownAsync"/> enters OpenSSL without the lock that reads hold, and corrupts the heap
    /// if the peer sends at that moment. The alert would add nothing: a frame that is cut short is never delivered.
    /// </summary>
    public override ValueTask FinishSendingAsync() => plain.FinishSendingAsync();

    public override void Dispose()
    {
        plain.Dispose();
        stream.Dispose();
    }
}
