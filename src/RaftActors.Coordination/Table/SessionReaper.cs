using Akka.Actor;
using Akka.Event;

namespace RaftActors.Coordination.Table;

/// <summary>Expires or passes over silent sessions until it is disposed. Being late only delays the next holder.</summary>
internal sealed class SessionReaper : IDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(200));
    private readonly ActorSystem _system;
    private readonly ILoggingAdapter _log;

    public SessionReaper(ActorSystem system, LockStateMachine machine)
    {
        _system = system;
        _log = Logging.GetLogger(system, typeof(RaftLocks));
        _ = RunAsync(machine);
    }

    public void Dispose() => _timer.Dispose();

    private async Task RunAsync(LockStateMachine machine)
    {
        while (await _timer.WaitForNextTickAsync().ConfigureAwait(false) && !_system.WhenTerminated.IsCompleted)
        {
            if (machine.Overdue() is { Count: > 0 } overdue
                && RaftStreams.Get(_system).TryGetStream(LockStateMachine.StreamId, out RaftStream? stream))
            {
                RaftStream<byte[], byte[]> typed = stream.Typed<byte[], byte[]>(_system);
                await Task.WhenAll(overdue.Select(session => ProposeAsync(typed, session.Command, session.Owner))).ConfigureAwait(false);
            }
        }
    }

    private async Task ProposeAsync(RaftStream<byte[], byte[]> stream, LockCommand command, string owner)
    {
        try
        {
            int count = LockFormat.DecodeCount(await stream.ProposeAsync(LockFormat.Encode(command)).ConfigureAwait(false));
            if (count > 0 && command is LockCommand.Expire)
            {
                LogLines.SessionExpired(_log, owner, count);
            }
            else if (count > 0)
            {
                LogLines.PassedOver(_log, owner, count);
            }
        }
        catch (Exception e)
        {
            // The session is still overdue at the next tick, here or at the next leader.
            LogLines.ExpiryFailed(_log, owner, e.Message);
        }
    }
}
