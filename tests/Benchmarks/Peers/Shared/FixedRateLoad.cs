namespace Peers;

/// <summary>
/// Writes that arrive at a fixed rate, whether or not the earlier ones are answered. Latency counts from the planned send time, so a
/// stall shows in every write that it delays. The sender sleeps for a millisecond at a time, which adds up to that much.
/// </summary>
internal sealed class FixedRateLoad(Func<ValueTask> write, double perSecond, double seconds)
{
    private readonly LoadRecord _record = new();
    private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _unanswered;

    public async Task<string> RunAsync()
    {
        _unanswered = (long)Math.Ceiling(perSecond * seconds);
        new Thread(SendAll) { IsBackground = true }.Start();
        await _answered.Task;
        return _record.ToJson();
    }

    private void SendAll()
    {
        for (long sent = 0, all = _unanswered; sent < all; sent++)
        {
            TimeSpan planned = TimeSpan.FromSeconds(sent / perSecond);
            while (_record.Elapsed < planned)
            {
                Thread.Sleep(1);
            }

            _ = SendAsync(planned);
        }
    }

    private async Task SendAsync(TimeSpan planned)
    {
        try
        {
            await write();
            _record.Succeeded(planned);
        }
        catch (Exception e)
        {
            _record.Failed(planned, e);
        }

        if (Interlocked.Decrement(ref _unanswered) == 0)
        {
            _answered.SetResult();
        }
    }
}
