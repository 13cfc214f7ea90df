using Akka.Actor;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>Gives the application's state to nodes that lack entries, a few at a time. What nobody asks for any more is deleted.</summary>
internal sealed class StateSourceActor(DcfCallbackTable callbacks, string folder, int blockBytes) : UntypedActor, IWithTimers
{
    public const string Name = "dcf-state";

    private const int MaxTransfers = 4;
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    private readonly Dictionary<ulong, StateTransfer> _transfers = [];

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        try
        {
            // What a crash has left.
            Directory.Delete(folder, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // There is nothing, or another program holds a file, which then goes at the next start.
        }

        Timers.StartPeriodicTimer(nameof(Sweep), Sweep.Instance, IdleTimeout / 4);
    }

    protected override void PostStop()
    {
        foreach (StateTransfer transfer in _transfers.Values)
        {
            transfer.Dispose();
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case byte[] { Length: > 0 } frame when StateFrames.TryReadNumbers(frame, out ulong first, out long second):
                Sender.Tell(Answer(frame[0], first, second));
                break;
            case Sweep:
                foreach ((ulong id, StateTransfer transfer) in _transfers.Where(t => Now - t.Value.LastUse > IdleTimeout).ToArray())
                {
                    _transfers.Remove(id);
                    transfer.Dispose();
                }

                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private static TimeSpan Now => TimeSpan.FromMilliseconds(Environment.TickCount64);

    private byte[] Answer(byte kind, ulong first, long second)
    {
        switch (kind)
        {
            case StateFrames.Open when callbacks.StateSource is null:
                return StateFrames.Failure("the application of that node provides no state (Dcf.RegisterStateSource)");
            case StateFrames.Open when _transfers.Count >= MaxTransfers:
                return StateFrames.Failure($"{MaxTransfers} nodes are already fetching the state");
            case StateFrames.Open:
                ulong id = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
                string path = Path.Combine(folder, id.ToString("x16", System.Globalization.CultureInfo.InvariantCulture));
                _transfers.Add(id, new StateTransfer(path, callbacks.StateSource, new StreamId((uint)first)) { LastUse = Now });
                return StateFrames.Numbers(StateFrames.Opened, id);
            case StateFrames.Read when _transfers.TryGetValue(first, out StateTransfer? transfer):
                transfer.LastUse = Now;
                return Read(transfer, second);
            case StateFrames.Close when _transfers.Remove(first, out StateTransfer? done):
                done.Dispose();
                return StateFrames.Numbers(StateFrames.Close, first);
            default:
                return StateFrames.Failure("the transfer has expired: that node was restarted, or the transfer was idle for too long");
        }
    }

    private byte[] Read(StateTransfer transfer, long offset)
    {
        if (!transfer.Written.IsCompleted)
        {
            return StateFrames.Numbers(StateFrames.NotYet, 0);
        }

        try
        {
            return offset < 0 ? StateFrames.Failure("the offset is below 0") : transfer.Read(offset, blockBytes);
        }
        catch (Exception e)
        {
            return StateFrames.Failure($"the state could not be written or read there: {e.GetBaseException().Message}");
        }
    }

    private sealed class Sweep
    {
        public static Sweep Instance { get; } = new();
    }
}
