using RaftActors.Features;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>Brings the application's state in memory back to an applied index. Sessions and tables stay as they are.</summary>
internal interface IRewindable
{
    /// <summary>Entries can be replayed after this index.</summary>
    LogIndex KnownAfter { get; }

    /// <summary>Where the private copy of the state was taken; null if there is none.</summary>
    (LogIndex Index, int Version)? Copy { get; }

    /// <summary>The outcomes that the commands have had when they were first applied.</summary>
    OutcomeTrail Trail { get; }

    /// <summary>The command whose handler has thrown; null if the latest one has not.</summary>
    FailedCommand? Failed { get; }

    /// <summary>For an object that has applied nothing; null unless its state is one object.</summary>
    InitialState? SaveInitialState();

    /// <summary>The application's part of <see cref="ITypedMachine.DigestAsync"/>, at once; null if it is not computed.</summary>
    ulong? Hash(object machine, bool onlyIfSmall);

    /// <summary>Makes the copy the state, which uses it up.</summary>
    void LoadCopy();

    /// <summary>A copy of the state; null unless it is one object that can be copied.</summary>
    object? CopyState();

    /// <summary>Keeps a copy of the state, if it is one object that can be copied.</summary>
    void TakeCopy(LogIndex applied, int version);

    /// <summary>Repeats the calls that these entries have led to, and adds their outcomes. Returns the version after them.</summary>
    int Replay(EntryRun run, int version, OutcomeTrail outcomes);

    /// <summary>Runs a failed command again, whatever it throws.</summary>
    void Repeat(FailedCommand command);
}
