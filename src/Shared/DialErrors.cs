namespace RaftActors.Transport;

/// <summary>The HResults with which the transport says why it cannot connect. Akka.Remote prescribes the type of the exception.</summary>
internal static class DialErrors
{
    // The customer bit keeps them apart from the codes of the system.
    public const int Refused = unchecked((int)0xA2AF0101);
    public const int UnknownHost = unchecked((int)0xA2AF0102);

    /// <summary>The peer has accepted the connection, but the TLS handshake has failed.</summary>
    public const int Handshake = unchecked((int)0xA2AF0103);

    /// <summary>The peer has accepted the connection, but has not finished the TLS handshake in time.</summary>
    public const int SlowHandshake = unchecked((int)0xA2AF0104);
}
