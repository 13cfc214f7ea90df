using System.Diagnostics.Metrics;
using RaftActors.Internal.Configuration;
using Tag = System.Collections.Generic.KeyValuePair<string, object?>;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// A gauge with series for each member of a stream, for any number of streams. It leaves out what is unremarkable about most of them, and
/// spreads the rest over <see cref="MeterParts"/>, so that no collector drops a series. A series stays in its part. Thread-safe.
/// </summary>
internal sealed class StreamGauge
{
    /// <summary>So many members get all their series: the declared streams first, then those with the lowest IDs.</summary>
    public const int DetailedMembers = 500;

    /// <summary>How long a series is exported after its problem has ended: some collectors would keep showing its last value.</summary>
    public static readonly TimeSpan Linger = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<SeriesKey, Series> _series = [];
    private readonly List<Part> _parts = [new(null)];
    private readonly MeterParts _meters;
    private readonly Func<IEnumerable<MemberReadings>> _read;
    private readonly Instrument _first;

    /// <param name="meters">Where the gauge is published.</param>
    /// <param name="name">Its name.</param>
    /// <param name="unit">Its unit.</param>
    /// <param name="description">What it measures.</param>
    /// <param name="read">Called for each collection, on the collector's thread. It must not wait.</param>
    public StreamGauge(MeterParts meters, string name, string unit, string description, Func<IEnumerable<MemberReadings>> read)
    {
        (_meters, _read) = (meters, read);
        lock (_lock)
        {
            _first = meters.First.CreateObservableGauge(name, Collect, unit, description);
        }
    }

    /// <summary>Somebody listens.</summary>
    public bool Enabled => _first.Enabled;

    private static IEnumerable<MemberReadings> Ranked(MemberReadings[] members) => members.Length <= DetailedMembers
        ? members
        : members.OrderBy(m => !m.Member.Definition.IsDeclared).ThenBy(m => m.Member.Id.Value).ThenBy(m => m.Member.Self.Value);

    // A listener observes instruments in the order of their creation, so this fills the other parts before they are asked.
    private Measurement<long>[] Collect()
    {
        MemberReadings[] members = [.. _read()];
        lock (_lock)
        {
            long now = _meters.Time.GetTimestamp();
            _parts.ForEach(part => part.Filling.Clear());
            int rank = 0;
            foreach ((StreamContext member, IEnumerable<Reading> readings) in Ranked(members))
            {
                bool isDetailed = rank++ < DetailedMembers;
                foreach (Reading reading in readings)
                {
                    Take(member, reading, isDetailed || reading.Priority != ReadingPriority.Detail, now);
                }
            }

            _parts.ForEach(part => part.Measurements = [.. part.Filling]);
            CloseUnused(now);
            return _parts[0].Measurements;
        }
    }

    private void Take(StreamContext member, Reading reading, bool isWanted, long now)
    {
        SeriesKey key = SeriesKey.Of(member, reading.Tag);
        if (!_series.TryGetValue(key, out Series? series))
        {
            if (!isWanted || PartWithRoom(reading.Priority) is not { } part)
            {
                return;
            }

            part.Keys.Add(key);
            _series[key] = series = new Series(part, reading.Tag is { } tag ? [.. member.Tags, tag] : member.Tags);
        }

        series.Part.ReadAt = now;
        series.WantedAt = isWanted ? now : series.WantedAt;
        if (_meters.Time.GetElapsedTime(series.WantedAt, now) < Linger)
        {
            series.Part.Filling.Add(new Measurement<long>(reading.Value, series.Tags));
        }
    }

    private Part? PartWithRoom(ReadingPriority priority)
    {
        if (_parts[^1].Keys.Count < MeterParts.SeriesInPart)
        {
            return _parts[^1];
        }

        if (_meters.Open(priority) is not { } meter)
        {
            return null;
        }

        Part part = new(meter);
        _parts.Add(part);
        meter.CreateObservableGauge(_first.Name, () => part.Measurements, _first.Unit, _first.Description);
        return part;
    }

    /// <summary>Frees the parts whose streams are all gone. The others keep their series, which the next outage uses again.</summary>
    private void CloseUnused(long now)
    {
        for (int i = _parts.Count - 2; i > 0; i--)
        {
            if (_parts[i] is var part && _meters.Time.GetElapsedTime(part.ReadAt, now) >= Linger)
            {
                _parts.RemoveAt(i);
                part.Keys.ForEach(key => _series.Remove(key));
                part.Meter!.Dispose();
            }
        }
    }

    private sealed class Series(Part part, Tag[] tags)
    {
        public Part Part => part;

        public Tag[] Tags => tags;

        public long WantedAt { get; set; }
    }

    /// <param name="meter">Null for the first part, whose meter all gauges share.</param>
    private sealed class Part(Meter? meter)
    {
        public Meter? Meter => meter;

        /// <summary>All series that it has ever had, as the SDK counts them.</summary>
        public List<SeriesKey> Keys { get; } = [];

        public List<Measurement<long>> Filling { get; } = [];

        public long ReadAt { get; set; }

        public Measurement<long>[] Measurements
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        } = [];
    }
}
