using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Disk;
using RaftActors.Journal.Wal;
using RaftActors.Protocol;
using RaftActors.Threads;

// The runtime's request for one page of a replay: the function gets the events, without a replay filter, until it returns false. It has no
// type of its own, because the runtime and this assembly do not reference each other.
using ReplayWhile = (Akka.Persistence.ReplayMessages Request, System.Func<Akka.Persistence.IPersistentRepresentation, bool> Take);

namespace RaftActors.Journal;

/// <summary>
/// Akka.Persistence journal on one write-ahead log for all persistent actors of the node (plugin id <c>raft-actors.journal.wal</c>).
/// Concurrent writes are written and synced together; nothing is acknowledged before it is durable.
/// </summary>
/// <remarks>
/// It implements the journal protocol directly. <see cref="AsyncWriteJournal"/> sends every answer through an actor on another dispatcher,
/// which wakes two more threads for each write. The streams of a node write together, through an <see cref="IWriteGroup"/>.
/// </remarks>
internal sealed class WalJournal : WriteJournalBase, IAsyncRecovery, IWithTimers
{
    /// <summary>
    /// The request message for the persistence ids that have events. The runtime sends it to find out whose log this is. It is a string,
    /// because the runtime and this assembly do not reference each other.
    /// </summary>
    private const string ListPersistenceIds = "list-persistence-ids";

    /// <summary>
    /// The request message to erase the bytes of deleted events from the log's files. The answer is an empty string on success, and
    /// otherwise the reason for the failure.
    /// </summary>
    private const string Purge = "purge";

    /// <summary>
    /// The delay before the first retry of opening the log while another program holds one of its files. It doubles each time.
    /// </summary>
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest delay between attempts to open the log while another program holds one of its files.</summary>
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(5);

    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly WalSettings _settings;

    /// <summary>
    /// How long a request may wait for the log's writer before it fails: the setting <c>circuit-breaker.call-timeout</c>.
    /// </summary>
    private readonly TimeSpan _callTimeout;

    /// <summary>
    /// True if finished replays and deletions are published on the event stream, for tests (<c>publish-plugin-commands</c>).
    /// </summary>
    private readonly bool _publishesCommands;

    /// <summary>Serializes events, on this actor's thread, before they go to the log's writer.</summary>
    private readonly EventEncoder _encoder;

    /// <summary>Answers the writes of ordinary persistent actors, in the order of their requests.</summary>
    private readonly WriteAnswers _answers;

    /// <summary>
    /// Writes the events of the node's Raft streams, which arrive as an <see cref="IWriteGroup"/>, with one sync for many streams.
    /// </summary>
    private readonly GroupCommit _groupCommit;

    /// <summary>
    /// The requests that arrived while the log was being opened, in order. <see cref="Unstash"/> handles them when that has ended.
    /// </summary>
    private readonly Queue<(object Request, IActorRef Sender)> _stash = new();

    /// <summary>
    /// The opening of the log, which the constructor starts. Asynchronous methods await it; the actor gets its outcome as a message.
    /// </summary>
    private readonly Task<WriteAheadLog> _opening;

    /// <summary>
    /// Completes when this actor has stopped and the log's files are closed. The shutdown of the actor system waits for it.
    /// </summary>
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when this actor stops, which ends the retries of <see cref="OpenAsync"/>.</summary>
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The open log; null while it is being opened, and for good if that has failed.</summary>
    private WriteAheadLog? _opened;

    /// <summary>Why the log could not be opened; null unless the opening has failed. All requests then fail with this exception.</summary>
    private Exception? _openFailure;

    /// <summary>
    /// The latest error which said that another program holds a file of the log; null if there was none. The health check shows it while
    /// the log is being opened, and the same error is logged only once.
    /// </summary>
    private volatile string? _heldFileError;

    /// <summary>Created by Akka.Persistence with the plugin's section of the configuration.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public WalJournal(Config journalConfig)
    {
        Config config = journalConfig.WithFallback(RaftJournal.DefaultConfig().GetConfig(RaftJournal.JournalPluginId));
        Config common = _system.Settings.Config.GetConfig("akka.persistence.journal-plugin-fallback");
        config.WarnOfUnknownKeys(RaftJournal.JournalPluginId, common, _log);
        _settings = WalSettings.From(config);
        _callTimeout = config.GetTimeSpan("circuit-breaker.call-timeout", TimeSpan.FromMinutes(1));
        _publishesCommands = Persistence.Instance.Apply(_system).Settings.Internal.PublishPluginCommands;
        _encoder = new EventEncoder(_system, config.GetString("serializer", null), _settings.MaxAtomicWriteBytes);
        _answers = new WriteAnswers(Self);
        _groupCommit = new GroupCommit(Self, _encoder, _settings.MaxBatchBytes, Submit);
        _opening = OpenAsync();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// Reads the stored events of a persistence id between two sequence numbers, at most <paramref name="max"/>, and passes each to the
    /// callback, deserialized. It first waits until the log is open.
    /// </summary>
    public async Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        WriteAheadLog log = await _opening.ConfigureAwait(false);
        await log.ReadAsync(persistenceId, fromSequenceNr, toSequenceNr, max, e => recoveryCallback(Decode(persistenceId, e)))
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the highest stored sequence number of a persistence id, or 0, after the writes submitted earlier have ended.
    /// </summary>
    public async Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        WriteAheadLog log = await _opening.ConfigureAwait(false);
        return await log.HighestAsync(persistenceId).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Has the outcome of opening the log sent to this actor, starts the timer that fails overdue writes, and makes the actor system's
    /// shutdown wait until the log is closed.
    /// </summary>
    protected override void PreStart()
    {
        base.PreStart();
        _ = _opening.PipeTo(
            Self, Self, static log => new Opened(log), static e => new NotOpened((e as AggregateException)?.InnerException ?? e));
        Timers.StartPeriodicTimer(LookForOverdue.Instance, LookForOverdue.Instance, _callTimeout / 4);
        PluginShutdown.WaitFor(_closed.Task, _system, _settings.Directory);
    }

    /// <summary>Ends any further attempts to open the log, and closes the log in the background.</summary>
    protected override void PostStop()
    {
        _stopped.TrySetResult();
        _ = CloseAsync();
        base.PostStop();
    }

    /// <inheritdoc/>
    protected override bool Receive(object message) => Handle(message, Sender);

    /// <summary>
    /// Handles the journal protocol of Akka.Persistence, and the runtime's own requests. Writes, replays, deletions and purges are stashed
    /// while the log is being opened. Returns false for an unknown message.
    /// </summary>
    private bool Handle(object message, IActorRef sender)
    {
        switch (message)
        {
            case CheckJournalHealth:
                sender.Tell(new JournalHealthCheckResponse(Health()), Self);
                return true;
            case WriteMessages or ReplayMessages or ReplayWhile or DeleteMessagesTo or Purge or GroupCommit.Round or IWriteGroup
                when _opened is null && _openFailure is null:
                _stash.Enqueue((message, sender));
                return true;
            case GroupCommit.Round round:
                _groupCommit.End(round);
                return true;
            case IWriteGroup group:
                _groupCommit.Begin(group);
                return true;
            case WriteMessages write:
                Write(write);
                return true;
            case ReplayMessages replay:
                Replay(replay);
                return true;
            case ReplayWhile(var replay, var take):
                _ = ReplayAsync(replay, replay.PersistentActor, take);
                return true;
            case DeleteMessagesTo delete:
                _ = DeleteAsync(delete, Self);
                return true;
            case ListPersistenceIds:
                _ = _opening.PipeTo(sender, Self, static log => log.PersistenceIds());
                return true;
            case Purge:
                _ = (_opened?.PurgeAsync() ?? Task.FromException(_openFailure!))
                    .PipeTo(sender, Self, static () => string.Empty, static e => e.GetBaseException().Message);
                return true;
            case LookForOverdue:
                _answers.FailOverdue(_callTimeout, _settings.Directory);
                _groupCommit.FailOverdue(_callTimeout, _settings.Directory);
                return true;
            case Opened opened:
                _opened = opened.Log;
                Unstash();
                return true;
            case NotOpened failed:
                // Every request is answered with the same reason.
                _openFailure = failed.Reason;
                LogLine.NotOpened(failed.Reason).WriteTo(_log);
                Unstash();
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Opens the log. While another program holds one of its files, it retries with growing delays, until this actor stops.
    /// </summary>
    private async Task<WriteAheadLog> OpenAsync()
    {
        TimeSpan delay = FirstRetryDelay;
        while (true)
        {
            try
            {
                return await WriteAheadLog.OpenAsync(_settings, null, line => line.WriteTo(_log)).ConfigureAwait(false);
            }
            catch (JournalException e) when (e.InnerException is { } cause && HeldFiles.IsHeld(cause))
            {
                if (_heldFileError != cause.Message)
                {
                    _heldFileError = cause.Message;
                    LogLine.WaitsForFile(_settings.Directory, cause.Message).WriteTo(_log);
                }

                Task first = await Task.WhenAny(_stopped.Task, Task.Delay(delay)).ConfigureAwait(false);
                if (first == _stopped.Task)
                {
                    throw;
                }
            }

            delay = delay * 2 < MaxRetryDelay ? delay * 2 : MaxRetryDelay;
        }
    }

    /// <summary>Waits for the opening to end, closes the log if it was opened, and then completes <see cref="_closed"/>.</summary>
    private async Task CloseAsync()
    {
        try
        {
            WriteAheadLog log = await _opening.ConfigureAwait(false);
            await log.DisposeAsync().ConfigureAwait(false);
        }
        catch (Exception)
        {
            // The log never opened, which was reported at that time.
        }

        _closed.TrySetResult();
    }

    /// <summary>
    /// Handles the requests that arrived while the log was being opened, in order, once the opening has succeeded or failed.
    /// </summary>
    private void Unstash()
    {
        while (_stash.TryDequeue(out (object Request, IActorRef Sender) stashed))
        {
            Handle(stashed.Request, stashed.Sender);
        }
    }

    /// <summary>
    /// Serializes the write of an ordinary persistent actor, and submits it to the log. <see cref="_answers"/> replies when it is durable
    /// or has failed, in the order of the requests.
    /// </summary>
    private void Write(WriteMessages request)
    {
        WriteAnswers.PendingWrite pending = _answers.Expect(request);
        if (_opened is null)
        {
            _answers.Fail(pending, _openFailure!);
            return;
        }

        EncodedWrite write;
        try
        {
            write = _encoder.Encode(request.Messages, AdaptToJournal);
        }
        catch (Exception e)
        {
            _answers.Fail(pending, e);
            return;
        }

        if (write.Events.Count == 0)
        {
            _answers.Succeed(pending, write.Rejections);
        }
        else
        {
            _opened.Append(new JournalWrite(write, _answers, pending));
        }
    }

    /// <summary>
    /// Submits writes of the node's Raft streams to the log together, so that they can share one sync (group commit), or fails them all if
    /// the log could not be opened.
    /// </summary>
    private void Submit(IReadOnlyList<Request> requests)
    {
        if (_opened is not null)
        {
            _opened.Append(requests);
            return;
        }

        foreach (Request request in requests)
        {
            request.Fail(_openFailure!);
        }
    }

    /// <summary>
    /// Starts the replay for a recovering persistent actor. The events go through the replay filter, if one is configured.
    /// </summary>
    private void Replay(ReplayMessages request)
    {
        // A filter costs an actor, so a request that wants only the highest sequence number gets none.
        bool isEmpty = request.ToSequenceNr < request.FromSequenceNr;
        IActorRef receiver = isEmpty ? request.PersistentActor : _settings.ReplayFilter.Before(request.PersistentActor, Context);
        _ = ReplayAsync(request, receiver, e =>
        {
            receiver.Tell(new ReplayedMessage(e), ActorRefs.NoSender);
            return true;
        });
    }

    /// <summary>
    /// Waits for earlier writes, and then passes the requested events to <paramref name="take"/> until it returns false. Finally tells
    /// <paramref name="receiver"/> the highest sequence number, or the failure.
    /// </summary>
    private async Task ReplayAsync(ReplayMessages request, IActorRef receiver, Func<IPersistentRepresentation, bool> take)
    {
        try
        {
            WriteAheadLog log = await _opening.ConfigureAwait(false);
            using (CancellationTokenSource timeout = new(_callTimeout))
            {
                await InlineScheduler.WaitAsync(log.BarrierAsync(request.PersistenceId), timeout.Token).ConfigureAwait(false);
            }

            long highest = log.HighestWritten(request.PersistenceId);
            long to = Math.Min(request.ToSequenceNr, highest);
            if (to > 0 && request.FromSequenceNr <= to)
            {
                Task read = log.ReadWhileAsync(request.PersistenceId, request.FromSequenceNr, to, request.Max, e =>
                {
                    bool wantsMore = true;
                    foreach (IPersistentRepresentation adapted in AdaptFromJournal(Decode(request.PersistenceId, e)))
                    {
                        wantsMore &= take(adapted);
                    }

                    return wantsMore;
                });
                await InlineScheduler.WaitAsync(read, CancellationToken.None).ConfigureAwait(false);
            }

            receiver.Tell(new RecoverySuccess(highest), ActorRefs.NoSender);
            Publish(request);
        }
        catch (Exception e)
        {
            receiver.Tell(new ReplayMessagesFailure(e.GetBaseException()), ActorRefs.NoSender);
        }
    }

    /// <summary>Deserializes a stored event into the form in which Akka.Persistence replays it.</summary>
    private Persistent Decode(string persistenceId, in StoredEvent e) => new(
        _system.Serialization.Deserialize(e.Payload, e.SerializerId, e.Manifest),
        e.SequenceNr,
        persistenceId,
        e.AdapterManifest,
        writerGuid: e.Writer,
        timestamp: e.Ticks);

    /// <summary>
    /// Deletes a persistence id's events up to a sequence number, and tells the persistent actor whether that has become durable within the
    /// call timeout.
    /// </summary>
    private async Task DeleteAsync(DeleteMessagesTo request, IActorRef self)
    {
        try
        {
            WriteAheadLog log = await _opening.ConfigureAwait(false);
            await log.DeleteAsync(request.PersistenceId, request.ToSequenceNr).WaitAsync(_callTimeout).ConfigureAwait(false);
            request.PersistentActor.Tell(new DeleteMessagesSuccess(request.ToSequenceNr), self);
            Publish(request);
        }
        catch (Exception e)
        {
            request.PersistentActor.Tell(new DeleteMessagesFailure(e.GetBaseException(), request.ToSequenceNr), self);
        }
    }

    /// <summary>
    /// Returns the journal's health: unhealthy if the log could not be opened or has failed for good, and degraded while it is being opened
    /// or lacks a resource such as disk space.
    /// </summary>
    private PersistenceHealthCheckResult Health()
    {
        if (_openFailure is not null)
        {
            return HealthResult(PersistenceHealthStatus.Unhealthy, _openFailure.Message, _openFailure);
        }

        if (_opened is null)
        {
            string text = $"The journal in {_settings.Directory} is being opened. {_heldFileError}".TrimEnd();
            return HealthResult(PersistenceHealthStatus.Degraded, text, null);
        }

        return _opened.Trouble switch
        {
            null => HealthResult(PersistenceHealthStatus.Healthy, "Ok", null),
            JournalFailedException failure => HealthResult(PersistenceHealthStatus.Unhealthy, failure.Message, failure),
            var shortage => HealthResult(PersistenceHealthStatus.Degraded, shortage.Message, shortage),
        };
    }

    /// <summary>Builds the answer to a health check, labelled with the name of this journal's actor.</summary>
    private PersistenceHealthCheckResult HealthResult(PersistenceHealthStatus status, string text, Exception? reason) =>
        new(status, text, reason, ImmutableDictionary<string, object>.Empty.Add("journal", Self.Path.Name));

    /// <summary>
    /// Publishes a finished request on the event stream if <c>publish-plugin-commands</c> is on, which Akka.Persistence offers to tests.
    /// </summary>
    private void Publish(object request)
    {
        if (_publishesCommands)
        {
            _system.EventStream.Publish(request);
        }
    }

    /// <summary>Tells the journal's actor that the log is open.</summary>
    private sealed record Opened(WriteAheadLog Log);

    /// <summary>Tells the journal's actor that the log could not be opened, and why.</summary>
    private sealed record NotOpened(Exception Reason);

    /// <summary>The periodic timer message on which the journal fails the writes that have exceeded the call timeout.</summary>
    private sealed class LookForOverdue
    {
        /// <summary>The only instance, which is both the key and the message of the timer that fails overdue writes.</summary>
        public static readonly LookForOverdue Instance = new();
    }
}
