using RaftActors.Features.Commands;
using RaftActors.Features.Timers;
using RaftActors.Internal.Codecs;

namespace RaftActors.Internal.TypedMachines;

/// <summary>The commands of timers during a deployment. They reach the disk in a snapshot, and in the log when they fire.</summary>
/// <remarks>
/// Scheduling is never refused for this reason: the previous build accepts the same entry, and may have acknowledged it long ago.
/// </remarks>
internal static class FinalizedTimers
{
    /// <summary>The command under the finalized names if that loses nothing; otherwise as it is.</summary>
    public static byte[] ToStore(byte[] command, MachineCodec codec) =>
        codec.Form is null ? command : TryRewrite(command, codec, isExact: true, out _) ?? command;

    /// <summary>Why the finalized build could not fire the timers of a snapshot; null if it could.</summary>
    public static string? Lack(TimerTable timers, MachineCodec codec) => timers.Collect(long.MaxValue, int.MaxValue, long.MaxValue)
        .Select(entry => TryRewrite(entry, codec, isExact: true, out string? lack) == entry
            ? null
            : $"cannot read the timer '{CommandEnvelope.Read(entry).Key}'{(lack is null ? null : $": it {lack}")}")
        .FirstOrDefault(lack => lack is not null);

    /// <summary>
    /// The entries that fire due timers. A command loses the members that the finalized build lacks, as it would if that build led. One
    /// that it has no form for waits.
    /// </summary>
    public static List<byte[]> Collect(
        TimerTable timers, MachineCodec codec, long now, int maxEntries, long maxBytes, out string? whyWithheld)
    {
        whyWithheld = null;
        List<byte[]> due = timers.Collect(now, maxEntries, maxBytes);
        if (codec.Form is null)
        {
            return due;
        }

        List<byte[]> entries = [];
        foreach (byte[] entry in due.Concat(Others()))
        {
            if (TryRewrite(entry, codec, isExact: false, out string? lack) is not { } readable)
            {
                string key = CommandEnvelope.Read(entry).Key;
                whyWithheld ??= $"the timer '{key}' waits until the deployment is finalized: the previous build {lack}";
            }
            else if ((maxBytes -= readable.Length) < 0 && entries.Count > 0)
            {
                break;
            }
            else
            {
                entries.Add(readable);
            }

            if (entries.Count == due.Count)
            {
                break;
            }
        }

        return entries;

        // Those that wait must not hold up the later ones.
        IEnumerable<byte[]> Others()
        {
            foreach (byte[] entry in timers.Collect(now, int.MaxValue, long.MaxValue).Skip(due.Count))
            {
                yield return entry;
            }
        }
    }

    /// <summary>The same instance if it needs no change; null if the finalized build cannot read it.</summary>
    private static byte[]? TryRewrite(byte[] command, MachineCodec codec, bool isExact, out string? lack)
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
