using Akka.Coordination;
using RaftActors.Coordination;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>Announces a sharded entity or a singleton with its fencing token. Returns what announces its end.</summary>
internal delegate Action OnGuardedStart(string id, long token);

/// <summary>An <see cref="Account"/> that is a sharded entity or the singleton.</summary>
internal sealed class GuardedAccount(string id, OnGuardedStart onStart) : Account(id)
{
    public const string Singleton = "keeper";

    private Action? _onStop;

    protected override void PreStart()
    {
        try
        {
            _onStop = onStart(PersistenceId, RaftLocks.Get(Context.System).GetFencingToken(Self));
        }
        catch (LeaseException)
        {
            // The lease has been lost since its parent created it.
            Context.Stop(Self);
        }

        base.PreStart();
    }

    protected override void PostStop()
    {
        _onStop?.Invoke();
        base.PostStop();
    }
}
