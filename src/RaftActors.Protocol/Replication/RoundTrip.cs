namespace RaftActors.Protocol;

/// <summary>
/// Estimates the network round trip to one peer from heartbeats, which are answered at once, whatever the peer's disk is doing.
/// </summary>
/// <remarks>The estimate stays near the shortest recent sample, because longer ones include time spent waiting for a processor.</remarks>
internal sealed class RoundTrip
{
    /// <summary>How slowly the estimate rises: a longer sample moves it by the difference divided by this number.</summary>
    private const int SmoothingDivisor = 8;

    /// <summary>
    /// The token (sequence number) of the heartbeat that is being timed. Only the reply with this token gives a round-trip sample.
    /// </summary>
    private ulong _token;

    /// <summary>When the heartbeat that is being timed was sent.</summary>
    private TimeSpan _askedAt;

    /// <summary>True while the heartbeat that is being timed has no answer.</summary>
    private bool _awaitsAnswer;

    /// <summary>The estimated network round trip to the peer; null until there is a sample.</summary>
    public TimeSpan? Estimate { get; private set; }

    /// <summary>
    /// Starts timing a heartbeat that was just sent. If the previous one has no answer yet, its time so far counts as a sample.
    /// </summary>
    public void Asked(ulong token, TimeSpan now)
    {
        if (_awaitsAnswer)
        {
            // The round trip is at least as long as the previous heartbeat has waited.
            AddSample(now - _askedAt);
        }

        _token = token;
        _askedAt = now;
        _awaitsAnswer = true;
    }

    /// <summary>Takes a sample if the peer's reply answers the heartbeat that is being timed. Other replies are ignored.</summary>
    public void Answered(ulong token, TimeSpan now)
    {
        if (_awaitsAnswer && token == _token)
        {
            _awaitsAnswer = false;
            AddSample(now - _askedAt);
        }
    }

    /// <summary>
    /// Updates the estimate. A shorter sample replaces it at once, and a longer one raises it only slowly, since that may include time
    /// spent waiting for a processor.
    /// </summary>
    private void AddSample(TimeSpan sample) =>
        Estimate = Estimate is { } before && before < sample ? before + ((sample - before) / SmoothingDivisor) : sample;
}
