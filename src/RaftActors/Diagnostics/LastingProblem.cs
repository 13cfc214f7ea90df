namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// A symptom that is normal for a moment: nodes start and stop one after another, and so do the members of a new stream. It deserves a
/// warning only if it keeps occurring.
/// </summary>
internal sealed class LastingProblem
{
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private TimeSpan _since;
    private TimeSpan? _last;

    /// <summary>Records an occurrence. True if there have been others for the whole <see cref="Grace"/>, with no longer gap.</summary>
    public bool Lasts(TimeSpan now)
    {
        if (IsOver(now))
        {
            _since = now;
        }

        _last = now;
        return now - _since >= Grace;
    }

    public bool IsOver(TimeSpan now) => _last is not { } last || now - last > Grace;
}
