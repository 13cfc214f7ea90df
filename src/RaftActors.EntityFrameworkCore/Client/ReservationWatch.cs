using System.Diagnostics;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Tells when another node's reservation of the <see cref="StartupLock"/> may be ignored, because that node has not come back. It is for
/// one caller at a time.
/// </summary>
/// <param name="lifetime">How long a reservation holds, from when this node first sees it.</param>
internal sealed class ReservationWatch(TimeSpan lifetime)
{
    /// <summary>The reservation of another node that this one has last seen, and the timestamp at which it first did.</summary>
    private (long Id, long SeenAt) _reservation;

    /// <summary>True if this node has seen the same reservation of another node for longer than it holds.</summary>
    public bool HasExpired(long reservation)
    {
        if (_reservation.Id != reservation)
        {
            _reservation = (reservation, Stopwatch.GetTimestamp());
        }

        return Stopwatch.GetElapsedTime(_reservation.SeenAt) > lifetime;
    }
}
