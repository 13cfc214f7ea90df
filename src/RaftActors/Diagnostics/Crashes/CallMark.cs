namespace RaftActors.Internal.Diagnostics.Crashes;

/// <summary>One member's running call of one kind, and the last one of that kind in which the process has died.</summary>
/// <remarks>A call is identified by its entry. One without an entry has term 0, and as its index a number such as the version.</remarks>
internal sealed class CallMark(WatchedCall kind)
{
    public WatchedCall Kind => kind;

    /// <summary>Zero while no marked call runs.</summary>
    public EntryId Running { get; set; }

    /// <summary>Zero exactly if <see cref="Deaths"/> is.</summary>
    public EntryId Suspect { get; set; }

    /// <summary>How often in a row the process has died while the <see cref="Suspect"/> was marked as running.</summary>
    public int Deaths { get; set; }

    /// <summary>Such calls fill most of a long start or snapshot, so a death in one is more likely to have another cause.</summary>
    public bool IsWeakEvidence => kind is WatchedCall.Replay or WatchedCall.Write or WatchedCall.Load;

    /// <summary>The <see cref="Suspect"/> is not called again.</summary>
    public bool IsHeld => Deaths >= Limit;

    public bool IsLastTry => Deaths > 0 && Deaths == Limit - 1;

    /// <summary>Frequent calls are marked only after this many deaths, so that they cost a healthy node nothing.</summary>
    public int UnmarkedDeaths => kind switch
    {
        WatchedCall.Trial or WatchedCall.Migration or WatchedCall.Load => 0,
        WatchedCall.Replay => 2,
        _ => 1,
    };

    private int Limit => (kind == WatchedCall.Trial ? 1 : IsWeakEvidence ? 10 : 3) - UnmarkedDeaths;

    public void CountDeath() => (Suspect, Deaths) = (Running, Running == Suspect ? Deaths + 1 : 1);

    public void AllowAnotherTry() => Deaths -= IsHeld && Deaths > 1 ? 1 : 0;

    public void ClearSuspect() => (Suspect, Deaths) = (EntryId.Zero, 0);
}
