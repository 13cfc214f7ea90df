using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Host;

/// <summary>To the supervisor: run a stream. Completed when it takes part, or failed with the reason.</summary>
internal sealed record AddStream(StreamLink Link, TaskCompletionSource Started);

/// <summary>To the supervisor: stop a stream. Completed when its actors are gone.</summary>
internal sealed record RemoveStream(StreamId Id, TaskCompletionSource Stopped)
{
    /// <summary>Which member, where one actor system runs several of the stream; none for the first of them.</summary>
    public NodeId Member { get; init; }
}

/// <summary>To a stream's actor: drain, hand over, stop.</summary>
internal sealed record StopStream;

/// <summary>From a stream's actor to the supervisor: it takes part now, or never will.</summary>
internal sealed record StreamUp(RaftActorsException? Failure);

/// <summary>From a stream's actor to the supervisor: only a restart cures this failure.</summary>
internal sealed record RestartNeeded(string Reason);

/// <summary>To the stream's actor itself: look after the rebuild of a lost state.</summary>
internal sealed record RebuildDue;

/// <summary>To the stream's actor itself: the wait after a crash is over.</summary>
internal sealed record RestartNode;

/// <summary>To the stream's actor itself: the import of its file has ended.</summary>
internal sealed record ImportEnded(Exception? Failure);

/// <summary>To the stream's actor itself: see whether the state machine of a node that has ended has had its last calls.</summary>
internal sealed record MachineEndDue;
