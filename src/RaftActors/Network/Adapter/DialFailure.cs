using System.Security.Authentication;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Transport;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>Why an attempt to connect to a peer has failed.</summary>
/// <param name="Cause">For the diagnosis.</param>
/// <param name="Reason">For people.</param>
internal sealed record DialFailure(Silence Cause, string Reason)
{
    public static DialFailure Of(Exception failure)
    {
        Exception root = failure.GetBaseException();
        Silence cause = root switch
        {
            { HResult: DialErrors.Refused } => Silence.NotListening,
            { HResult: DialErrors.UnknownHost } => Silence.UnknownHost,
            { HResult: DialErrors.Handshake } or AuthenticationException => Silence.Credentials,
            { HResult: DialErrors.SlowHandshake } => Silence.Unresponsive,
            _ => Silence.NoConnection,
        };
        return new DialFailure(cause, root.Message);
    }
}
