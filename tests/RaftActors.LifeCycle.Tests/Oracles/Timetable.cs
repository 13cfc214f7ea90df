using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>The promises about time and timers, for the commands of one stream.</summary>
internal static class Timetable
{
    /// <summary>Returns the commands whose timers are still pending.</summary>
    /// <param name="list">In the order in which they were applied.</param>
    /// <param name="dropped">The numbers of the timers' commands that may have been skipped.</param>
    public static Booking[] Verify(IEnumerable<Booking> list, IReadOnlySet<long> dropped)
    {
        // In the order in which they were set.
        List<Booking> pending = [];
        Booking? previous = null;
        foreach (Booking booking in list)
        {
            ThrowUnless(!(booking.Now < previous?.Now), "time goes back", () => $"{booking} follows {previous}");
            if (booking.Number < 0)
            {
                Fire(booking, pending, dropped);
            }

            pending.RemoveAll(set => set.Timer!.Value.Key == booking.Timer?.Key
                || (booking.CancelsSharedTimer && set.Timer.Value.Key == Booking.SharedTimer));
            pending.AddRange(booking.Timer is null ? [] : [booking]);
            previous = booking;
        }

        return [.. pending.Where(set => !dropped.Contains(-set.Number))];
    }

    private static void Fire(Booking fired, List<Booking> pending, IReadOnlySet<long> dropped)
    {
        int at = pending.FindIndex(set => set.Number == -fired.Number);
        ThrowUnless(at >= 0, "a cancelled timer fires", fired.ToString);
        DateTimeOffset due = pending[at].Timer!.Value.Due;
        ThrowUnless(fired.Now >= due, "a timer fires early", () => $"{fired} is due at {due:O}");

        // The leader may append a timer's command before it has applied a later command that sets an earlier timer.
        Booking? passed = pending.Take(at).FirstOrDefault(set => set.Timer!.Value.Due <= due && !dropped.Contains(-set.Number));
        ThrowUnless(passed is null, "timers are out of order", () => $"{fired} passes the timer of {passed}");
        pending.RemoveAt(at);
    }
}
