namespace RaftActors.Features.Jobs;

/// <summary>One run of a job on this member. The application's threads use the same object, so it is thread-safe.</summary>
internal interface IJobRun
{
    /// <summary>The only term in which the run's writes may enter the log. Zero once they are refused for good.</summary>
    Term WritesIn { get; }

    /// <summary>True once the application's code has returned.</summary>
    bool HasReturned { get; }

    /// <summary>The latest term in which one of its writes has ended with an unknown outcome, and so may still be applied.</summary>
    Term InDoubtIn { get; }

    /// <summary>Asks the application's code to end.</summary>
    void Cancel();

    /// <summary>Lets the run write in this later term, unless it is revoked.</summary>
    void Extend(Term term);

    /// <summary>Refuses all further writes of the run.</summary>
    void Revoke();

    /// <summary>Ends the run, unless one of its writes has no answer yet.</summary>
    bool TryEnd();
}
