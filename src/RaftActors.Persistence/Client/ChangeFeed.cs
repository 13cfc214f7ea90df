using RaftActors.Logs;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>
/// Wakes the live queries of a node. They share one wait on the stream, which runs only while one of them has caught up, and each is woken
/// only by events that concern it. Thread-safe.
/// </summary>
internal sealed class ChangeFeed(Connection connection)
{
    /// <summary>The topic that every event concerns.</summary>
    public const string Everything = "";

    // Otherwise each command of a busy stream would be followed by a query of the feed, and one of each reader.
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Topic> _topics = new(StringComparer.Ordinal);
    private bool _isRunning;
    private long _offset = -1;
    private long _rounds;

    /// <summary>How often the shared wait has ended.</summary>
    public long Rounds => Volatile.Read(ref _rounds);

    public static string TopicOfId(string id) => $"id {id}";

    public static string TopicOfTag(string tag) => $"tag {tag}";

    /// <summary>Call it before a linearizable read. It then completes after any event of the topic that this read does not see.</summary>
    public Wait Watch(string name)
    {
        Topic? topic;
        bool wasRunning;
        lock (_gate)
        {
            if (!_topics.TryGetValue(name, out topic))
            {
                _topics[name] = topic = new Topic(name);
            }

            topic.Waiters++;
            (wasRunning, _isRunning) = (_isRunning, true);
        }

        if (!wasRunning)
        {
            _ = RunAsync();
        }

        return new Wait(this, topic);
    }

    private async Task RunAsync()
    {
        while (ContinuesRunning())
        {
            try
            {
                TimeSpan earliest = connection.Now + MinInterval;
                Wake(await NextAsync().ConfigureAwait(false));

                // The scheduler rounds a pause up to its tick, which the events of a quiet stream should not wait for.
                if (earliest - connection.Now is { Ticks: > 0 } rest)
                {
                    await connection.DelayAsync(rest, CancellationToken.None).ConfigureAwait(false);
                }
            }
            catch (Exception)
            {
                // The actor system is terminating. The readers learn that from their next read.
                Wake(Changes.Unlisted(-1));
            }
        }
    }

    private async Task<Changes> NextAsync()
    {
        try
        {
            return await connection.WaitForChangesAsync(_offset).ConfigureAwait(false);
        }
        catch (RaftActorsException e)
        {
            // If the cause lasts, the readers' own queries fail with it.
            await connection.PauseAfterAsync(e.FullMessage(), CancellationToken.None).ConfigureAwait(false);
            return Changes.Unlisted(-1);
        }
    }

    private bool ContinuesRunning()
    {
        lock (_gate)
        {
            return _isRunning = _topics.Count > 0;
        }
    }

    private void Wake(Changes changes)
    {
        _offset = changes.Head;
        Interlocked.Increment(ref _rounds);
        lock (_gate)
        {
            string[] names = changes.IsComplete
                ? [Everything, .. changes.Ids.Select(TopicOfId), .. changes.Tags.Select(TopicOfTag)]
                : [.. _topics.Keys];
            foreach (string name in names)
            {
                if (_topics.Remove(name, out Topic? topic))
                {
                    topic.SetResult();
                }
            }
        }
    }

    internal sealed class Wait(ChangeFeed feed, Topic topic) : IDisposable
    {
        public Task Changed => topic.Task;

        public void Dispose()
        {
            lock (feed._gate)
            {
                if (--topic.Waiters == 0 && !topic.Task.IsCompleted)
                {
                    feed._topics.Remove(topic.Name);
                }
            }
        }
    }

    internal sealed class Topic(string name) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public string Name => name;

        public int Waiters { get; set; }
    }
}
