namespace Peers;

/// <summary>Clients that have one write in flight each.</summary>
internal sealed class Load(Func<Func<ValueTask>> writer, double seconds, long maxOps)
{
    private readonly LoadRecord _record = new();
    private long _left = maxOps == 0 ? long.MaxValue : maxOps;

    public async Task<string> RunAsync(int clients)
    {
        await Task.WhenAll(Enumerable.Range(0, clients).Select(_ => Task.Run(ClientAsync)));
        return _record.ToJson();
    }

    /// <summary>Ends the run as soon as the writes in flight are answered.</summary>
    public void Stop() => Interlocked.Exchange(ref _left, 0);

    private async Task ClientAsync()
    {
        Func<ValueTask> write = writer();
        while (_record.Elapsed is var begin && begin.TotalSeconds < seconds && Interlocked.Decrement(ref _left) >= 0)
        {
            try
            {
                await write();
                _record.Succeeded(begin);
            }
            catch (Exception e)
            {
                _record.Failed(begin, e);
                await Task.Delay(10);
            }
        }
    }
}
