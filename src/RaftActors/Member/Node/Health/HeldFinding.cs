using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.Node.Health;

/// <summary>
/// Keeps a finding from flapping. It ends only when work has flowed for a moment, and until then a much shorter wait renews it. So a member
/// that finishes one command a minute stays unready.
/// </summary>
internal sealed class HeldFinding
{
    private static readonly TimeSpan RenewedAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan EndsAfter = TimeSpan.FromSeconds(3);

    private TimeSpan? _absentSince;

    public string? Why { get; private set; }

    public TimeSpan Limit => Why is null ? StallCheck.DefaultLimit : RenewedAfter;

    public void Note(string? why, TimeSpan now)
    {
        if (why is not null || Why is null || now - _absentSince >= EndsAfter)
        {
            (Why, _absentSince) = (why, null);
        }
        else if (_absentSince is null)
        {
            (Why, _absentSince) = ($"recovering from this: {Why}", now);
        }
    }

    public void Clear() => Why = null;
}
