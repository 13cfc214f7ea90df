using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace RaftActors.Internal.Members;

/// <summary>
/// How far an application's .NET host has come in its start and its stop, and which part of the application the calling code is. It exists
/// before the host does, and all actor systems of the application share it. Thread-safe.
/// </summary>
/// <remarks>
/// The asynchronous flow tells the parts apart. <c>Program.cs</c> passes its mark to the tasks that it starts and the callbacks that it
/// registers, and so do the hosted services. Requests and actors have no mark.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, and lives as long as the host's tokens.")]
internal sealed class HostPhase
{
    private static readonly AsyncLocal<Mark?> Current = new();

    private readonly Mark _program;
    private readonly Mark _hostedServices;
    private readonly CancellationTokenSource _started = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The host's signals; null until <see cref="Follow"/>. Each is cancelled before its callbacks run.</summary>
    private Signals? _host;

    /// <summary>The <see cref="Stopwatch"/> timestamp at which <see cref="Started"/> was cancelled.</summary>
    private long _startedAt;

    /// <summary>True once the callbacks of <c>ApplicationStopping</c> have returned.</summary>
    private volatile bool _hasAnnouncedStop;

    public HostPhase()
    {
        _program = new(this);
        _hostedServices = new(this);
    }

    /// <summary>
    /// True if the calling code may be a callback of <c>ApplicationStopping</c> or <c>ApplicationStopped</c>. The host awaits no task of
    /// such a callback, and only logs its exception.
    /// </summary>
    public static bool IsInStopCallback => Current.Value?.Phase?.RunsStopCallbacks == true;

    /// <summary>Cancelled when the host has started, and the callbacks of <c>ApplicationStarted</c> have returned.</summary>
    public CancellationToken Started => _started.Token;

    /// <summary>Completes when the callbacks of <c>ApplicationStopped</c> have returned.</summary>
    public Task Stopped => _stopped.Task;

    /// <summary>The time since <see cref="Started"/> was cancelled. It means nothing before.</summary>
    public TimeSpan SinceStart => Stopwatch.GetElapsedTime(Volatile.Read(ref _startedAt));

    /// <summary>True once the host has started, also while the callbacks of <c>ApplicationStarted</c> run.</summary>
    public bool HasStarted => _host?.Started.IsCancellationRequested == true;

    /// <summary>True once the host has been told to stop.</summary>
    public bool IsStopping => _host?.Stopping.IsCancellationRequested == true;

    /// <summary>True if the calling code is that of <c>Program.cs</c>, or was started or registered by it.</summary>
    public bool IsProgram => Current.Value == _program;

    /// <summary>
    /// True if the calling code may be start-up code. Until the host has started, that is all code. Then it is the callbacks of
    /// <c>ApplicationStarted</c>, and whatever <c>Program.cs</c> goes on to do, until the host is told to stop.
    /// </summary>
    public bool IsStartupCode =>
        !HasStarted || (!IsStopping && (IsProgram || (Current.Value == _hostedServices && !_started.IsCancellationRequested)));

    private bool RunsStopCallbacks =>
        (IsStopping && !_hasAnnouncedStop) || (_host?.Stopped.IsCancellationRequested == true && !Stopped.IsCompleted);

    /// <summary>Marks the rest of the calling asynchronous method as the code of <c>Program.cs</c>.</summary>
    public void EnterProgram() => Current.Value = _program;

    /// <summary>Marks the rest of the calling asynchronous method as the code of the hosted services.</summary>
    public void EnterHostedServices() => Current.Value = _hostedServices;

    /// <summary>
    /// Follows the signals of the host; only the first call counts. A token runs its callbacks from the last to the first, so call this
    /// before the application can register any.
    /// </summary>
    public void Follow(CancellationToken started, CancellationToken stopping, CancellationToken stopped)
    {
        if (Interlocked.CompareExchange(ref _host, new(started, stopping, stopped), null) is not null)
        {
            return;
        }

        started.UnsafeRegister(_ => OnStarted(), null);
        stopping.UnsafeRegister(_ => _hasAnnouncedStop = true, null);
        stopped.UnsafeRegister(_ => _stopped.TrySetResult(), null);
    }

    private void OnStarted()
    {
        Volatile.Write(ref _startedAt, Stopwatch.GetTimestamp());
        _started.Cancel();
    }

    private sealed record Signals(CancellationToken Started, CancellationToken Stopping, CancellationToken Stopped);

    /// <summary>The mark of a flow. Its reference is weak, because a timer may keep a flow long after its host has gone.</summary>
    private sealed class Mark(HostPhase phase)
    {
        private readonly WeakReference<HostPhase> _phase = new(phase);

        public HostPhase? Phase => _phase.TryGetTarget(out HostPhase? target) ? target : null;
    }
}
