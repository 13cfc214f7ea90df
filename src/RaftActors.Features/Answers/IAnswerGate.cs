namespace RaftActors.Features.Answers;

/// <summary>
/// The node's side of the gate that every answer to a proposal passes. The node calls it directly, because the state machine takes no
/// message while a command runs.
/// </summary>
internal interface IAnswerGate
{
    /// <summary>The highest index whose answer is withheld; null if no caller waits for one.</summary>
    LogIndex? LastWithheld { get; }

    /// <summary>
    /// Withholds the answers to all entries that are applied from now on. Those stay unacknowledged, so that a later leader may still skip
    /// one that throws.
    /// </summary>
    /// <returns>The last entry that has been applied. No later one has been answered.</returns>
    LogIndex Close();

    /// <summary>Lets the answers up to this index through a closed gate, also those that are still to come.</summary>
    void Release(LogIndex upTo);

    /// <summary>Gives the withheld answers, and withholds no more.</summary>
    void Open();

    /// <summary>Tells the callers of the withheld answers that their outcome is unknown.</summary>
    void Abandon();
}

/// <summary>
/// The answers that the clients of some consecutive applied entries are waiting for, while a closed answer gate keeps them back.
/// </summary>
internal interface IWithheldAnswers
{
    /// <summary>
    /// The log index of the last entry that these answers belong to. They are given once the gate lets that index through.
    /// </summary>
    LogIndex Index { get; }

    /// <summary>True while a caller still waits for one of these answers; false when all have timed out.</summary>
    bool IsAwaited { get; }

    /// <summary>Gives the callers their results.</summary>
    void Give();

    /// <summary>Tells the callers that the outcome is unknown, instead of giving them their results.</summary>
    void Abandon();
}
