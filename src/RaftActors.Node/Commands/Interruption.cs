using System.Runtime.InteropServices;
using Akka.Configuration;

namespace RaftActors.Node.Commands;

/// <summary>Turns SIGINT and SIGTERM into a cancellation, so that a command can clean up before it ends.</summary>
internal sealed class Interruption : IDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly PosixSignalRegistration _term;
    private readonly PosixSignalRegistration _interrupt;

    public Interruption(CancellationToken cancellation)
    {
        _source = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Cancel);
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Cancel);
    }

    /// <summary>Keeps the command's actor system from reacting to the signals too.</summary>
    public static Config OwnSignals { get; } = ConfigurationFactory.ParseString("akka.coordinated-shutdown.run-by-clr-shutdown-hook = off");

    /// <summary>True if a second signal ends the process. By default it is ignored.</summary>
    public bool EndsOnSecondSignal { get; init; }

    public CancellationToken Token => _source.Token;

    public void Dispose()
    {
        _interrupt.Dispose();
        _term.Dispose();
        _source.Dispose();
    }

    private void Cancel(PosixSignalContext context)
    {
        context.Cancel = !(EndsOnSecondSignal && _source.IsCancellationRequested);
        _source.Cancel();
    }
}
