using System.Runtime;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>
/// Replacing records fragments a large state, and .NET then compacts it in a blocking collection: 0.9 s for a million records. No setting
/// of the runtime prevents that, only <see cref="GCLatencyMode.SustainedLowLatency"/>. It still compacts when memory runs short.
/// </summary>
[LogCategory("RaftActors.TypedMachines")]
internal static class GcPauses
{
    private const string OptOut = "RaftActors.KeepGCLatencyMode";
    private const long LargeBytes = 16 << 20;

    private static int _isDecided;

    /// <summary>Changes the process's mode at most once, and only from the default.</summary>
    public static void OnSnapshotOf(long bytes, ActorSystem system)
    {
        if (bytes < LargeBytes || Interlocked.Exchange(ref _isDecided, 1) != 0 || (AppContext.TryGetSwitch(OptOut, out bool keeps) && keeps)
            || GCSettings.LatencyMode == GCLatencyMode.SustainedLowLatency)
        {
            return;
        }

        if (GCSettings.LatencyMode == GCLatencyMode.Interactive)
        {
            GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
        }

        ILoggingAdapter log = Logging.GetLogger(system, typeof(GcPauses));
        if (GCSettings.LatencyMode == GCLatencyMode.SustainedLowLatency)
        {
            ResourceLogLines.GcModeChanged(log, OptOut);
        }
        else
        {
            ResourceLogLines.GcModeBlocks(log, GCSettings.LatencyMode, OptOut);
        }
    }
}
