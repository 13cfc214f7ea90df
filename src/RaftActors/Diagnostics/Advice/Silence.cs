namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>Why a node has given no answer. <see cref="Silences"/> says what follows from each cause.</summary>
internal enum Silence
{
    /// <summary>No connection was established, and nothing says why: the host may be down, or only cut off.</summary>
    NoConnection,

    /// <summary>The host has refused the connection, so nothing listens at that port.</summary>
    NotListening,

    /// <summary>The host's name cannot be resolved. A container loses its name when it stops.</summary>
    UnknownHost,

    /// <summary>One side has refused the other's secret or certificate, or only one of them uses TLS.</summary>
    Credentials,

    /// <summary>The actor system at the address has another name.</summary>
    OtherSystem,

    /// <summary>The node has refused the request, for example because the caller lacks the right to make it.</summary>
    Refusal,

    /// <summary>The node accepts connections, but is frozen, overloaded or still starting.</summary>
    Unresponsive,
}
