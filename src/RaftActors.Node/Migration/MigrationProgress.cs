using System.Globalization;

namespace RaftActors.Node.Migration;

/// <summary>The progress of the <c>persistence</c> commands: the current step, and how many items it has handled.</summary>
internal sealed class MigrationProgress : ProgressLines
{
    private volatile Step _step = new("connecting", 0);

    /// <param name="activity">Such as "copying events".</param>
    /// <param name="lastOffset">Where it ends, if it goes by offsets.</param>
    public void Begin(string activity, long lastOffset = 0) => _step = new Step(activity, lastOffset);

    public void Advance(int count, long offset = 0)
    {
        Step step = _step;
        Interlocked.Add(ref step.Count, count);
        Volatile.Write(ref step.Offset, offset);
    }

    protected override string Describe()
    {
        (Step step, CultureInfo plain) = (_step, CultureInfo.InvariantCulture);
        (long count, long offset) = (Volatile.Read(ref step.Count), Volatile.Read(ref step.Offset));
        return step.Activity
            + (count > 0 ? string.Create(plain, $": {count:N0}") : "")
            + (offset > 0 ? string.Create(plain, $", at offset {offset:N0} of {step.LastOffset:N0}") : "");
    }

    private sealed record Step(string Activity, long LastOffset)
    {
        public long Count;
        public long Offset;
    }
}
