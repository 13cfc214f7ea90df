using RaftActors.Features.Tables;

namespace RaftActors.Features.Time;

/// <summary>The replicated time: the latest stamp that has been applied.</summary>
/// <remarks>
/// Stored as 8 bytes at the start of <see cref="Section"/>, or in <see cref="Summary.Time"/>. Both are left out until an entry has been
/// stamped.
/// </remarks>
internal sealed class TimeTable : FeatureTable
{
    /// <summary>Tables that need the time continue this section.</summary>
    public const byte Section = 3;

    private long _published;
    private SummaryRecord? _stored;

    /// <summary>UTC ticks; 0 until an entry has been stamped.</summary>
    public long Time { get; private set; }

    public override ulong Digest => (ulong)Time;

    public void Advance(long stamp) => Time = Math.Max(Time, stamp);

    public override void Publish(EffectQueue effects, FeatureOptions options)
    {
        if (Time != _published)
        {
            effects.Post(new TimeAdvanced(_published = Time));
        }
    }

    public override void Save(SectionWriter sections)
    {
        if (Time is not 0 and var time)
        {
            sections.Write(Section, to => to.Write(time));
        }
    }

    public override void Load(SectionReader sections, LogIndex snapshot) => Time = sections.Open(Section)?.ReadInt64() ?? 0;

    public override void Open(IRecordStore records, LogIndex applied) => Time = (_stored = new(records, Summary.Time, 1))[0];

    public override void MoveTo(IRecordStore records) => _stored = new(records, Summary.Time, 1);

    public override void Flush() => _stored!.Write([Time]);
}

/// <summary>An entry with this stamp has been applied.</summary>
internal sealed record TimeAdvanced(long Time) : IFeatureInput;
