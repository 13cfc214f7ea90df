namespace RaftActors.TestKit.Replay;

/// <summary>Why a run with faults has failed.</summary>
/// <param name="What">What was wrong.</param>
/// <param name="Advice">The likely cause, as one of the constants here. Shrinking keeps only runs with the same one.</param>
/// <param name="Cause">The application's exception, if any.</param>
internal sealed record Finding(string What, string Advice, Exception? Cause = null)
{
    public const string Differs =
        "Only Apply may change the state, and Save and Load must cover all of it. A state on disk must keep nothing in fields. "
        + "Nothing may depend on the order of a Dictionary or HashSet.";

    public const string CannotBeReturned =
        "The caller gets an exception. A result or an answer must be serializable, and a lazy one must not throw when it is enumerated.";

    public const string TooLarge = "Split the command, or raise raft-actors.stream-defaults.max-entry-size in the settings.";

    public const string TimerThrows =
        "No caller learns of that, and the timer waits for a fix. Cancel a timer when its subject is gone, or reject its command.";

    public const string Stops = "Callbacks, Save and Load must not throw, and a replay must give the same state.";

    public const string Hangs = "A state machine must not block or loop forever.";
}
