using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using AkkaTransport = Akka.Remote.Transport.Transport;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// Dials a member again whose side has closed a connection. When a process dies, its host closes the connections and refuses new ones,
/// long before an election timeout shows the same. The dial bypasses Akka.Remote, which gates the address first, and sends no handshake.
/// </summary>
internal sealed class CrashProbe : IHandleEventListener
{
    // A later failure is no news, and the member may be back by then.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);

    // A dying process may still accept the connection, and so does a proxy in front of a dead one. Both close it at once.
    private static readonly TimeSpan HoldTime = TimeSpan.FromMilliseconds(250);

    private readonly IScheduler _scheduler;
    private readonly Action _onDown;
    private readonly TimeSpan _began;
    private int _hasEnded;

    private CrashProbe(IScheduler scheduler, Action onDown) =>
        (_scheduler, _onDown, _began) = (scheduler, onDown, scheduler.MonotonicClock);

    /// <summary>Calls <paramref name="onDown"/> at most once, on any thread.</summary>
    public static void Start(AkkaTransport transport, IScheduler scheduler, Endpoint member, Action onDown) =>
        _ = new CrashProbe(scheduler, onDown).DialAsync(transport, member);

    public void Notify(IHandleEvent ev)
    {
        if (ev is Disassociated)
        {
            End(isDown: true);
        }
    }

    private async Task DialAsync(AkkaTransport transport, Endpoint member)
    {
        AssociationHandle connection;
        try
        {
            Address address = new(transport.SchemeIdentifier, member.System, member.Host, member.Port);
            connection = await transport.Associate(address).ConfigureAwait(false);
        }
        catch (Exception)
        {
            End(isDown: true);
            return;
        }

        connection.ReadHandlerSource.TrySetResult(this);
        _scheduler.Advanced.ScheduleOnce(HoldTime, () =>
        {
            End(isDown: false);
            connection.Disassociate("it was opened only to see whether the member runs", NoLogger.Instance);
        });
    }

    private void End(bool isDown)
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) == 0 && isDown && _scheduler.MonotonicClock - _began < MaxAge)
        {
            _onDown();
        }
    }
}

/// <summary>
/// The process at this address seems to have ended. It goes through the supervisor's mailbox to the event stream, so that it does not
/// overtake the last frames of that process.
/// </summary>
internal sealed record NodeDown(Endpoint Node) : IDeadLetterSuppression, INoSerializationVerificationNeeded;
