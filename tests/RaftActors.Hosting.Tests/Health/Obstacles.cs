using System.Collections.Concurrent;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>The named places at which the application of a <see cref="ProgressCluster"/> hangs or throws, until they are cleared.</summary>
public sealed class Obstacles
{
    private readonly ConcurrentDictionary<string, TaskCompletionSource?> _places = new();

    public void Hang(string place) => _places[place] = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Break(string place) => _places[place] = null;

    public bool IsAt(string place) => _places.ContainsKey(place);

    public void Clear()
    {
        TaskCompletionSource?[] waiting = [.. _places.Values];
        _places.Clear();
        Array.ForEach(waiting, place => place?.TrySetResult());
    }

    public Task PassAsync(string place) => !_places.TryGetValue(place, out TaskCompletionSource? hang) ? Task.CompletedTask
        : hang?.Task ?? throw new InvalidOperationException($"the {place} is broken");

    public bool Pass(string place)
    {
        if (PassAsync(place) is { IsCompleted: false } hang)
        {
            hang.Wait();
        }

        return true;
    }
}
