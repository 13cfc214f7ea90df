using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors;

/// <summary>A node did not answer an administrative request, or refused it.</summary>
public sealed class NodeUnreachableException : RaftActorsException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">Which node, and what happened.</param>
    /// <param name="innerException">What caused it.</param>
    public NodeUnreachableException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }

    /// <summary>
    /// True if the node answered but refused: it does not know the stream or the request, or accepts no administrative requests.
    /// </summary>
    public bool HasAnswered { get; init; }

    /// <summary>Why there is no answer, as far as that is known.</summary>
    internal Silence Silence { get => HasAnswered ? Silence.Refusal : field; init; }
}
