using System.Collections.Immutable;
using System.ComponentModel;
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
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WalJournal : WriteJournalBase, IAsyncRecovery, IWithTimers
{
    /// <summary>Answered with the persistence ids that have events. The runtime asks so to find out whose log this is.</summary>
    private const string ListPersistenceIds = "list-persistence-ids";

    /// <summary>Answered with an empty text when the bytes of deleted events are gone, or with the reason why they are not.</summary>
    private const string Purge = "purge";

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly WalSettings _settings;
    private readonly TimeSpan _callTimeout;
    private readonly bool _publishes;
    private readonly EventEncoder _encoder;
    private readonly WriteAnswers _answers;
    private readonly GroupCommit _groups;
    private readonly Queue<(object Request, IActorRef Sender)> _early = new();
    private readonly Task<WriteAheadLog> _opening;
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private WriteAheadLog? _opened;
    private Exception? _notOpened;
    private volatile string? _heldFile;

    /// <summary>Created by Akka.Persistence with the plugin's section of the configuration.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public WalJournal(Config journalConfig)
    {
        Config config = journalConfig.WithFallback(RaftJournal.DefaultConfig().GetConfig(RaftJournal.JournalPluginId));
        _settings = WalSettings.From(config);
        _callTimeout = config.GetTimeSpan("circuit-breaker.call-timeout", TimeSpan.FromMinutes(1));
        _publishes = Persistence.Instance.Apply(_system).Settings.Internal.PublishPluginCommands;
        _encoder = new EventEncoder(_system, config.GetString("serializer", null), _settings.MaxAtomicWriteBytes);
        _answers = new WriteAnswers(Self);
        _groups = new GroupCommit(Self, _encoder, _settings.MaxBatchBytes, Submit);
        _opening = OpenAsync();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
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

    /// <inheritdoc/>
    public async Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        WriteAheadLog log = await _opening.ConfigureAwait(false);
        return await log.HighestAsync(persistenceId).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        _ = _opening.PipeTo(Self, Self, static log => new Opened(log), static e => new NotOpened((e as AggregateException)?.InnerException ?? e));
        Timers.StartPeriodicTimer(LookForOverdue.Instance, LookForOverdue.Instance, _callTimeout / 4);
        PluginShutdown.WaitFor(_closed.Task, _system, _settings.Directory);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _stopped.TrySetResult();
        _ = CloseAsync();
        base.PostStop();
    }

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        switch (message)
        {
            case CheckJournalHealth:
                Sender.Tell(new JournalHealthCheckResponse(Health()), Self);
                return true;
            case WriteMessages or ReplayMessages or ReplayWhile or DeleteMessagesTo or Purge or GroupCommit.Round or IWriteGroup
                when _opened is null && _notOpened is null:
                _early.Enqueue((message, Sender));
                return true;
            case GroupCommit.Round round:
                _groups.End(round);
                return true;
            case IWriteGroup group:
                _groups.Begin(group);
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
                _ = _opening.PipeTo(Sender, Self, static log => log.PersistenceIds());
                return true;
            case Purge:
                _ = (_opened?.PurgeAsync() ?? Task.FromException(_notOpened!))
                    .PipeTo(Sender, Self, static () => string.Empty, static e => e.GetBaseException().Message);
                return true;
            case LookForOverdue:
                _answers.GiveUp(_callTimeout, _settings.Directory);
                _groups.GiveUp(_callTimeout, _settings.Directory);
                return true;
            case Opened opened:
                _opened = opened.Log;
                TakeUpEarly();
                return true;
            case NotOpened failed:
                // Every request is answered with the same reason.
                _notOpened = failed.Reason;
                LogLine.NotOpened(failed.Reason).WriteTo(_log);
                TakeUpEarly();
                return true;
            default:
                return false;
        }
    }

    /// <summary>Waits for as long as another program holds one of the files.</summary>
    private async Task<WriteAheadLog> OpenAsync()
    {
        for (TimeSpan pause = FirstPause; ; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            try
            {
                return await WriteAheadLog.OpenAsync(_settings, null, line => line.WriteTo(_log)).ConfigureAwait(false);
            }
            catch (JournalException e) when (e.InnerException is { } cause && HeldFiles.IsHeld(cause))
            {
                if (_heldFile != cause.Message)
                {
                    LogLine.WaitsForFile(_settings.Directory, _heldFile = cause.Message).WriteTo(_log);
                }

                if (await Task.WhenAny(_stopped.Task, Task.Delay(pause)).ConfigureAwait(false) == _stopped.Task)
                {
                    throw;
                }
            }
        }
    }

    private async Task CloseAsync()
    {
        try
        {
            WriteAheadLog log = await _opening.ConfigureAwait(false);
            await log.DisposeAsync().ConfigureAwait(false);
        }
        catch (Exception)
        {
            // It never opened, and said so then.
        }

        _closed.TrySetResult();
    }

    private void TakeUpEarly()
    {
        while (_early.TryDequeue(out (object Request, IActorRef Sender) early))
        {
            Receive(early.Request);
        }
    }

    private void Write(WriteMessages request)
    {
        WriteAnswers.Place place = _answers.Expect(request);
        if (_opened is null)
        {
            _answers.Fail(place, _notOpened!);
            return;
        }

        EncodedWrite write;
        try
        {
            write = _encoder.Encode(request.Messages, AdaptToJournal);
        }
        catch (Exception e)
        {
            _answers.Fail(place, e);
            return;
        }

        if (write.Events.Count == 0)
        {
            _answers.Succeed(place, write.Rejections);
        }
        else
        {
            _opened.Append(new JournalWrite(write, _answers, place));
        }
    }

    private void Submit(IReadOnlyList<Request> requests)
    {
        if (_opened is not null)
        {
            _opened.Append(requests);
            return;
        }

        foreach (Request request in requests)
        {
            request.Fail(_notOpened!);
        }
    }

    private void Replay(ReplayMessages request)
    {
        // A filter is an actor, and many requests want only the highest number.
        bool isEmpty = request.ToSequenceNr < request.FromSequenceNr;
        IActorRef receiver = isEmpty ? request.PersistentActor : _settings.ReplayFilter.Before(request.PersistentActor, Context);
        _ = ReplayAsync(request, receiver, e =>
        {
            receiver.Tell(new ReplayedMessage(e), ActorRefs.NoSender);
            return true;
        });
    }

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

    private Persistent Decode(string persistenceId, in StoredEvent e) => new(
        _system.Serialization.Deserialize(e.Payload, e.SerializerId, e.Manifest),
        e.SequenceNr,
        persistenceId,
        e.AdapterManifest,
        writerGuid: e.Writer,
        timestamp: e.Ticks);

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

    private PersistenceHealthCheckResult Health()
    {
        (PersistenceHealthStatus status, string text, Exception? reason) = _notOpened is not null
            ? (PersistenceHealthStatus.Unhealthy, _notOpened.Message, _notOpened)
            : _opened is null
                ? (PersistenceHealthStatus.Degraded, $"The journal in {_settings.Directory} is being opened. {_heldFile}".TrimEnd(), null)
                : _opened.Trouble is { } trouble
                    ? (trouble is JournalFailedException ? PersistenceHealthStatus.Unhealthy : PersistenceHealthStatus.Degraded,
                        trouble.Message, trouble)
                    : (PersistenceHealthStatus.Healthy, "Ok", (Exception?)null);
        return new PersistenceHealthCheckResult(status, text, reason, ImmutableDictionary<string, object>.Empty.Add("journal", Self.Path.Name));
    }

    // Akka.Persistence offers that to tests (publish-plugin-commands).
    private void Publish(object request)
    {
        if (_publishes)
        {
            _system.EventStream.Publish(request);
        }
    }

    private sealed record Opened(WriteAheadLog Log);

    private sealed record NotOpened(Exception Reason);

    private sealed class LookForOverdue
    {
        public static readonly LookForOverdue Instance = new();
    }
}
