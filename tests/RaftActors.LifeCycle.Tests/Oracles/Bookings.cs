using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>
/// Every call of every member's state machine, also in a replay. A command has one entry, place, version and time, whether or not a client
/// ever asks the member that differs.
/// </summary>
internal sealed class Bookings(Cluster cluster)
{
    /// <summary>The promised second, and the time of a round trip.</summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(1.5);

    /// <summary>The leader takes no later answer to its poll for the date.</summary>
    private static readonly TimeSpan LongestPoll = TimeSpan.FromSeconds(2);

    private readonly Dictionary<long, (Booking Booking, int History)> _known = [];
    private readonly Dictionary<(long Number, int Place), Booking> _byPlace = [];
    private readonly Dictionary<long, DateTimeOffset> _sent = [];
    private readonly Dictionary<(StreamId, int History), LogIndex> _acknowledged = [];

    // In these, the application makes members differ, or the operator tries commands on a state that lacks an earlier one.
    private readonly bool _placesMayDiffer = cluster.Plan.Has(Procedure.WrongReplay, Procedure.Skip, Procedure.DeployBrokenBuild);

    /// <summary>The dates of a majority of some stream's voters may have been ahead. That cannot be undone.</summary>
    public bool MayBeAhead { get; set; }

    /// <summary>While a restored service starts: the indexes of the bad commands that its backups list as skipped.</summary>
    public HashSet<long> Skipped { get; } = [];

    /// <summary>Null also if only a process has applied it that was killed already.</summary>
    public Booking? Of(long number) => _known.GetValueOrDefault(number).Booking;

    /// <summary>A timer may fire at other places in two histories, and a restore may return to the earlier one.</summary>
    public Booking At(long number, int place) => _byPlace.GetValueOrDefault((number, place)) ?? Of(number)!;

    /// <summary>Whether a command may be answered with this place. A wrong replay books another, but a session keeps the first.</summary>
    public bool MayBeTold(long number, int place) =>
        Of(number) is not { } latest || latest.Place == place || (_placesMayDiffer && _byPlace.ContainsKey((number, place)));

    /// <summary>The last entry of that stream whose caller has its result, in the present history.</summary>
    public LogIndex AcknowledgedIn(StreamId stream) => _acknowledged.GetValueOrDefault((stream, cluster.History));

    public IWitness WitnessOn(ServiceNode node, Machine machine) => new Witness(this, $"{node}", machine);

    private void Add(Booking booking, string node)
    {
        if (!_known.TryGetValue(booking.Number, out var first) || (first.History != cluster.History && first.Booking.Id != booking.Id))
        {
            VerifyTime(booking);
        }
        else
        {
            ThrowUnless(booking.Id == first.Booking.Id, booking.Number < 0 ? "timer fired twice" : "applied twice", Both);
            Booking expected = _placesMayDiffer ? first.Booking with { Place = booking.Place } : first.Booking;
            ThrowUnless(booking == expected, "members differ", Both);
        }

        _known[booking.Number] = (booking, cluster.History);
        _byPlace[(booking.Number, booking.Place)] = booking;

        string Both() => $"{node} has {booking}, and another {first.Booking}";
    }

    private void VerifyTime(Booking booking)
    {
        // A date is behind by its time on the way to the leader, and counts for up to a minute.
        TimeSpan lag = cluster.Past.HasFault(booking.Now.AddMinutes(-1), DateTimeOffset.UtcNow) ? LongestPoll : TimeSpan.Zero;
        bool isEarly = booking.Now + ClockTolerance + lag < _sent.GetValueOrDefault(booking.Number)
            && cluster.Past.ClockError == TimeSpan.Zero;
        bool isLate = !MayBeAhead && booking.Now > DateTimeOffset.UtcNow + ClockTolerance;
        ThrowUnless(!isEarly && !isLate, "wrong replicated time", () => $"{booking} is applied at {DateTimeOffset.UtcNow:O}");
    }

    private void Acknowledge(StreamId stream, long number, int place)
    {
        Booking? booking = Of(number);
        ThrowUnless(booking is not null, "false answer", () => $"{number} is acknowledged, and no member has applied it");
        ThrowUnless(booking.Place == place || _placesMayDiffer, "false answer", () => $"{booking} is told {place}");
        ThrowUnless(cluster.Mirrors.IsOnQuorum(stream, booking.Id.Index), "acknowledged without a quorum", booking.ToString);
        _acknowledged[(stream, cluster.History)] = LogIndex.Max(AcknowledgedIn(stream), booking.Id.Index);
    }

    private sealed class Witness(Bookings bookings, string node, Machine machine) : IWitness
    {
        public void OnSent(long number) => bookings._sent.TryAdd(number, DateTimeOffset.UtcNow);

        public void OnApplied(Booking booking)
        {
            if (machine.IsKilled)
            {
                return;
            }

            if (booking.Number == Book.Poison)
            {
                bool isSkipped = bookings.Skipped.Contains(booking.Id.Index.Value);
                ThrowUnless(!isSkipped, "a skipped command is restored", () => $"{node} runs entry {booking.Id}");
            }
            else
            {
                bookings.Add(booking, node);
            }
        }

        public void OnAcknowledged(StreamId stream, long number, int place)
        {
            if (!machine.IsKilled)
            {
                bookings.Acknowledge(stream, number, place);
            }
        }
    }
}
