using System.Diagnostics;

namespace RaftActors.Node.Output;

/// <summary>Prints the progress of a long command to standard error, one line every two seconds, until it is disposed.</summary>
internal abstract class ProgressLines : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Timer _timer;

    protected ProgressLines() =>
        _timer = new Timer(_ => Console.Error.WriteLine($"[{_clock.Elapsed.TotalSeconds:0} s] {Describe()}"), null, Interval, Interval);

    public void Dispose() => _timer.Dispose();

    /// <summary>Says what the command is doing. It is called on a thread of the pool.</summary>
    protected abstract string Describe();
}
