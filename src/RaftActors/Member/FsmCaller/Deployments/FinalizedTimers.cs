using RaftActors.Configuration;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Internal.Client.Codecs;

namespace RaftActors.Internal.Members.FsmCaller.Deployments;

/// <summary>
/// The commands of timers during a deployment. They reach the disk in a snapshot or in the store of a state on disk, and in the log when
/// they fire.
/// </summary>
/// <remarks>
/// Scheduling is never refused for this reason: the previous build accepts the same entry, and may have acknowledged it long ago. A state
/// in memory defers its snapshots instead. A state on disk cannot, so it stores a <see cref="PendingTimer.Fallback"/> for that build.
/// </remarks>
internal static class FinalizedTimers
{
    /// <summary>Schedules the command under the finalized names if that loses nothing; otherwise as it is, with a fallback.</summary>
    public static void Schedule(TimerTable timers, FinalizedCodec codec, string key, long due, byte[] command)
    {
        if (codec.Form is not { IsRecorded: true })
        {
            timers.Schedule(key, due, codec.Form is null ? command : TryRewrite(command, codec, isExact: true, out _) ?? command);
        }
        else if (TryRewrite(command, codec, isExact: true, out _) is { } exact)
        {
            timers.ScheduleChecked(key, due, exact, fallback: null);
        }
        else
        {
            timers.ScheduleChecked(key, due, command, TryRewrite(command, codec, isExact: false, out _) ?? []);
        }
    }

    /// <summary>Why the finalized build could not fire the timers of a snapshot; null if it could.</summary>
    /// <remarks>Without a recorded schema, nothing is known to be lacking.</remarks>
    public static string? Lack(TimerTable timers, FinalizedCodec codec) => codec.Form is not { IsRecorded: true }
        ? null
        : timers.FindObjection(timer => TryRewrite(timer.Command, codec, isExact: true, out string? lack) == timer.Command
            ? null
            : $"cannot read the timer '{timer.Key}'{(lack is null ? null : $": it {lack}")}");

    /// <summary>
    /// The entries that fire due timers. A command loses the members that the finalized build lacks, as it would if that build led. One
    /// that it has no form for waits.
    /// </summary>
    public static List<byte[]> Collect(
        StreamTables tables, FinalizedCodec codec, long now, long maxId, StreamSettings limits, out string? withheld)
    {
        WithheldTimers.Judge judge = (timer, out why) => ToFire(timer, codec, out why);
        return tables.Get<TimerTable>().Collect(now, limits.MaxBatchEntries, limits.MaxBatchBytes, codec.Form, judge, out withheld, maxId);
    }

    private static byte[]? ToFire(PendingTimer timer, FinalizedCodec codec, out string? why)
    {
        why = null;
        byte[] command = timer.Command;
        if (timer.Fallback is { } fallback && WhyUnreadable(command, codec) is { } unreadable)
        {
            if (fallback.Length == 0)
            {
                why = $"the timer '{timer.Key}' was scheduled by a build that has been rolled back, and waits for one that can read its "
                    + $"command: {unreadable}";
                return null;
            }

            command = fallback;
        }

        if (codec.Form is null)
        {
            return command;
        }

        byte[]? readable = TryRewrite(command, codec, isExact: false, out string? lack);
        why = readable is null ? $"the timer '{timer.Key}' waits until the deployment is finalized: the previous build {lack}" : null;
        return readable;
    }

    private static string? WhyUnreadable(byte[] command, FinalizedCodec codec)
    {
        try
        {
            codec.Rewrite(command, form: null);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e.Message;
        }
    }

    /// <summary>The same instance if it needs no change; null if the finalized build cannot read it.</summary>
    private static byte[]? TryRewrite(byte[] command, FinalizedCodec codec, bool isExact, out string? lack)
    {
        lack = null;
        try
        {
            return codec.Rewrite(command, codec.Form, isExact, isTimer: true) ?? command;
        }
        catch (NotFinalizedException e)
        {
            lack = e.Lack;
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // An earlier build has scheduled it. If this one cannot read it, it will say so when the timer fires.
            return command;
        }
    }
}
