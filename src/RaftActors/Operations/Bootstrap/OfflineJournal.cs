using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Operations.Bootstrap;

/// <summary>Lets a bootstrap or a restore write a journal through the same <see cref="LogActor"/> as a running stream.</summary>
/// <remarks>
/// A <see cref="Write"/> is answered when its events are durable, and <see cref="Inspect"/> with the <see cref="Contents"/> that the
/// journal had before. One request at a time.
/// </remarks>
internal sealed class OfflineJournal(Props log, Func<string, Exception?, Exception> error) : UntypedActor
{
    private IActorRef _log = ActorRefs.Nobody;
    private IActorRef? _asker;
    private Contents _contents = new(IsEmpty: true, null);
    private JournalMark _last;
    private Status.Failure? _failure;
    private bool _isRecovered;

    public static Props Props(
        StreamId id, NodeId node, (string Journal, string Snapshots) plugins, StreamSettings settings,
        Func<string, Exception?, Exception> error)
    {
        Props log = ActorProps.Of(() => new LogActor(id, node, plugins.Journal, plugins.Snapshots, settings, new()))
            .WithDispatcher(HoconNames.Consensus);
        return ActorProps.Of(() => new OfflineJournal(log, error)).WithDispatcher(HoconNames.Consensus);
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(cause =>
    {
        Fail(cause.FullMessage(), cause);
        return Directive.Stop;
    });

    protected override void PreStart() => _log = Context.Watch(Context.ActorOf(log, NodeSupervision.Journal));

    protected override void PostStop() => Fail("the actor system has terminated", null);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Inspect or Write when _failure is not null:
                Sender.Tell(_failure);
                break;
            case Inspect when _isRecovered:
                Sender.Tell(_contents);
                break;
            case Inspect:
                _asker = Sender;
                break;
            case RecoveredEvents recovered:
                Founding? founding = recovered.Events
                    .Select(e => (e as IncarnationTaken)?.Founding ?? (e as LogCompacted)?.Founding).LastOrDefault(f => f is not null);
                _contents = new Contents(IsEmpty: false, founding ?? _contents.Founding)
                {
                    IsUnused = _contents.IsUnused && JournalUse.IsUnused(recovered.Events),
                    Incarnation = recovered.Events.OfType<IncarnationTaken>().LastOrDefault()?.Incarnation ?? _contents.Incarnation,
                    State = recovered.Events.Select(e => e as TermState ?? (e as LogCompacted)?.State).LastOrDefault(s => s is not null)
                        ?? _contents.State,
                };
                break;
            case RecoveryFinished:
                _isRecovered = true;
                Answer(_contents);
                break;
            case Write write:
                _asker = Sender;
                foreach (RaftEvent fact in write.Events)
                {
                    _last = _last.Next;
                    _log.Tell(new Effect.Persist(_last, fact));
                }

                break;
            case RaftInput.Durable durable when durable.Mark >= _last:
                Answer(Akka.Done.Instance);
                break;
            case JournalFailed failed:
                Fail(failed.Reason, failed.Cause);
                break;
            case Terminated:
                Fail("the journal's actor ended", null);
                break;
        }
    }

    private void Answer(object answer)
    {
        _asker?.Tell(answer);
        _asker = null;
    }

    private void Fail(string reason, Exception? cause)
    {
        _failure ??= new Status.Failure(error(reason, cause));
        Answer(_failure);
    }

    public sealed record Inspect : INoSerializationVerificationNeeded;

    /// <param name="Events">At least one.</param>
    public sealed record Write(IReadOnlyList<RaftEvent> Events) : INoSerializationVerificationNeeded;

    /// <param name="IsEmpty">The journal has no events.</param>
    /// <param name="Founding">Its last founding record.</param>
    public sealed record Contents(bool IsEmpty, Founding? Founding) : INoSerializationVerificationNeeded
    {
        /// <summary>At most, a member has started on it and waited for the other founders.</summary>
        public bool IsUnused { get; init; } = true;

        /// <summary>That member's; 0 if there was none.</summary>
        public ulong Incarnation { get; init; }

        /// <summary>The last one that was recorded.</summary>
        public TermState State { get; init; } = TermState.Initial;
    }
}
