using System.Globalization;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Network.Remoting;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// Finds out whether a node's answers arrive before a request is sent to it, and why not. A request is thus never executed by a node
/// that had no way to answer.
/// </summary>
internal sealed class NodeProbe(Address node, TimeSpan timeout, LearnedNames names, TaskCompletionSource<DialFailure?> result)
    : UntypedActor, IWithTimers
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    private readonly AssociationTable? _table = TransportAdapter.Of(Context.System)?.Associations;
    private readonly Endpoint _endpoint = Endpoint.Of(node);
    private bool _foundNoActor;

    private enum Signal
    {
        Retry,
        Deadline,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private Association? Connection => _table?.With(_endpoint).LastOrDefault();

    /// <summary>Null if the node answers; otherwise why it does not, with a whole sentence as the reason.</summary>
    public static Task<DialFailure?> RunAsync(ActorSystem system, Address node, TimeSpan timeout, LearnedNames names)
    {
        TaskCompletionSource<DialFailure?> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
#pragma warning disable AK1008 // Called from outside any actor.
        system.ActorOf(Props.Create(() => new NodeProbe(node, timeout, names, result)));
#pragma warning restore AK1008
        return result.Task;
    }

    protected override void PreStart()
    {
        RemotingEvents.Subscribe(Context.System, Self);
        Timers.StartSingleTimer(Signal.Deadline, Signal.Deadline, timeout);
        Timers.StartPeriodicTimer(Signal.Retry, Signal.Retry, RetryInterval);
        Self.Tell(Signal.Retry);
    }

    protected override void PostStop()
    {
        RemotingEvents.Unsubscribe(Context.System, Self);
        result.TrySetResult(new DialFailure(Silence.NoConnection, $"This actor system ended before {node} answered."));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ActorIdentity { Subject: { } subject }:
                End(Silence.OtherSystem, names.WhyForeign(node, subject.Path.Address.System));
                break;
            case var _ when Connection?.Origin is { } origin && origin.System != node.System && node.System != Endpoint.AnySystem:
                End(
                    Silence.OtherSystem,
                    $"{node} did not answer: its actor system is named '{origin.System}', not '{node.System}'. "
                    + $"Use that name (--system {origin.System}), or check the address.");
                break;
            case ActorIdentity:
                // Not final: a node's port opens before its extension starts.
                _foundNoActor = true;
                break;
            case AssociationErrorEvent error when error.RemoteAddress == node:
                DialFailure failure = _table?.FailureOf(_endpoint) ?? WhyEnded(error.Cause);
                End(failure.Cause, $"{node} did not answer: {Trim(failure.Reason)}.");
                break;
            case Signal.Retry:
                Context.ActorSelection($"{node}/user/raft").Tell(new Identify("probe"), Self);
                break;
            case Signal.Deadline:
                (Silence cause, string details) = WhySilent();
                string seconds = timeout.TotalSeconds.ToString("0.#", CultureInfo.InvariantCulture);
                End(cause, $"{node} did not answer within {seconds} s{details}.");
                break;
        }
    }

    // The transport's message starts with the address, which the sentence has already.
    private static string Trim(string message) =>
        (message.IndexOf("]: ", StringComparison.Ordinal) is > 0 and int at ? message[(at + 3)..] : message).TrimEnd('.');

    /// <summary>The adapter records each dial that fails. Without such a record, the node has accepted the connection.</summary>
    private DialFailure WhyEnded(Exception cause) =>
        _table is null ? DialFailure.Of(cause) : new DialFailure(Silence.Unresponsive, cause.GetBaseException().Message);

    private (Silence Cause, string Details) WhySilent() => Connection switch
    {
        { Origin: null } =>
            (Silence.Unresponsive, ": it accepts connections but sends no handshake, so it is frozen or not an Akka.NET node"),
        not null when _foundNoActor => (Silence.Unresponsive, ": its actor system does not run RaftActors, or is still starting"),
        not null => (Silence.Unresponsive, ": it is connected but silent, so it is probably overloaded"),
        _ when _table is null => (Silence.NoConnection, ""),
        _ when _table.FailureOf(_endpoint) is { } failure => (failure.Cause, $": {Trim(failure.Reason)}"),
        _ => (Silence.NoConnection, ": no connection was established, so the host is down or frozen, or a firewall drops the packets"),
    };

    /// <summary>Ends the probe. Without a problem, the node has answered.</summary>
    private void End(Silence cause, string? problem)
    {
        result.TrySetResult(problem is null ? null : new DialFailure(cause, problem));
        Context.Stop(Self);
    }
}
