namespace Peers;

/// <summary>What the control protocol needs of a Raft system.</summary>
internal interface IMeasuredNode
{
    /// <summary>How many writes of clients the state machine has applied since the start.</summary>
    Task<long> EntriesAsync();

    Task<NodeState> StateAsync();

    /// <summary>Creates one client: a function that writes an entry of this size and completes when it is applied.</summary>
    Func<ValueTask> Writer(int bytes);

    /// <summary>Answers a command that only this kind of node has; null if it is unknown.</summary>
    Task<string>? AnswerAsync(string command) => null;
}

/// <summary>A node <c>Leads</c> once it has committed an entry of its term.</summary>
internal readonly record struct NodeState(bool Leads, long Term, long Commit, long Applied);
