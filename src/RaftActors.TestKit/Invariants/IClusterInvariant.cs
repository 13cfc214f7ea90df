namespace RaftActors.TestKit.Invariants;

/// <summary>
/// Something that must hold in every run. One class for each, told about everything that members do; throws
/// <see cref="InvariantBrokenException"/> when it does not hold. The name is printed with the seed.
/// </summary>
internal interface IClusterInvariant
{
    /// <summary>A member returned an effect, which is about to be carried out.</summary>
    void OnEffect(MemberImage member, Effect effect)
    {
    }

    /// <summary>A member has taken an input; all of its effects are carried out.</summary>
    void OnStepped(MemberImage member)
    {
    }

    /// <summary>A member has decided about an entry that has to do with a client session, and applies it accordingly.</summary>
    void OnSession(MemberImage member, LogEntry entry, SessionVerdict verdict)
    {
    }

    /// <summary>A recovery was forced on a member: its log is the stream's history from now on. What members of older generations do is not told any more.</summary>
    void OnRecovery(MemberImage survivor)
    {
    }

    /// <summary>A member of an older generation follows a recovery; what it has done meanwhile was not told.</summary>
    void OnFollowed(MemberImage member)
    {
    }
}
