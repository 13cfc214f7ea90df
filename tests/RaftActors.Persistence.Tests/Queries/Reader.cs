using Akka.Streams;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Queries;

/// <summary>A running query, which has demand for one element more than was taken.</summary>
internal sealed class Reader<T>(ISinkQueue<T> queue, Task ended)
{
    public Task Ended => ended.WaitAsync(Poll.Limit);

    public async Task<T> NextAsync() => Assert.Single(await TakeAsync(1));

    /// <summary>Fewer if the query completes.</summary>
    public async Task<List<T>> TakeAsync(int count = int.MaxValue)
    {
        List<T> taken = [];
        while (taken.Count < count && await queue.PullAsync().WaitAsync(Poll.Limit) is { HasValue: true } next)
        {
            taken.Add(next.Value);
        }

        return taken;
    }
}
