namespace RaftActors.Internal.Diagnostics;

/// <summary>A <see cref="LastingProblem"/> for each stream. Peers choose the ids, so only a sample of them is followed.</summary>
internal sealed class LastingProblems
{
    private const int MaxStreams = 256;

    private readonly Dictionary<StreamId, LastingProblem> _streams = [];
    private TimeSpan _sweptAt;

    /// <inheritdoc cref="LastingProblem.Lasts"/>
    public bool Lasts(StreamId stream, TimeSpan now)
    {
        if (now - _sweptAt > LastingProblem.Grace)
        {
            _sweptAt = now;
            foreach (StreamId over in _streams.Where(s => s.Value.IsOver(now)).Select(s => s.Key).ToArray())
            {
                _streams.Remove(over);
            }
        }

        if (!_streams.TryGetValue(stream, out LastingProblem? problem) && _streams.Count < MaxStreams)
        {
            _streams[stream] = problem = new();
        }

        return problem?.Lasts(now) ?? false;
    }
}
