namespace RaftActors.Tests.Shared.Virtual;

/// <summary>One direction of a connection with a limited rate: what is written waits for all before it.</summary>
internal sealed class Bottleneck
{
    private readonly Queue<Action> _waiting = new();
    private TimeSpan _busyUntil;

    public void Pass(int bytes, int bytesPerSecond, Action deliver)
    {
        if (bytesPerSecond == int.MaxValue && _waiting.Count == 0)
        {
            deliver();
            return;
        }

        TimeSpan now = EventLoop.Current.Now;
        _busyUntil = (_busyUntil > now ? _busyUntil : now) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
        _waiting.Enqueue(deliver);
        EventLoop.Current.After(_busyUntil - now, () => _waiting.Dequeue()());
    }
}
