using System.Runtime.CompilerServices;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Subscriptions and waits of a client, through whichever member its retry engine chooses. Thread-safe.</summary>
/// <param name="codec">The client's codec.</param>
/// <param name="timeout">How long the engine tries one call.</param>
/// <param name="send">Hands a call to the engine.</param>
/// <param name="stopped">Ends all subscriptions and waits, as the <see cref="WatchLimit"/> does.</param>
internal sealed class RemoteWatch(
    ObjectCodec codec, TimeSpan timeout, Func<AwaitedCall<ReadAnswer>, CancellationToken, Task<ReadAnswer>> send, Task? stopped = null)
    : StreamWatch(codec, new RaftClock(codec.System.Scheduler, calendar: false))
{
    private readonly Lock _gate = new();
    private readonly CancellationToken _over = WatchLimit.Of(codec.System).Next(stopped);
    private volatile RemoteWatch? _successor;

    // All waiters share one request for news. Each still repeats its own query when there is some.
    private (LogIndex After, Task<ReadAnswer> Answer)? _change;

    public override bool IsOver => _over.IsCancellationRequested;

    // A call that begins after the limit gets a limit of its own. A race only costs another request for news.
    private RemoteWatch Current => (_successor ?? this) is { IsOver: false } open ? open : _successor = new(Codec, timeout, send, stopped);

    public Task<TAnswer> WaitForAsync<TAnswer>(IQuery<TAnswer> query, Func<TAnswer, bool> condition, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentNullException.ThrowIfNull(condition);
        return Current.WaitForAsync(Codec.EncodeQuery(query), condition, cancellation);
    }

    public async Task<(TAnswer Answer, LogIndex Index)> QueryWithIndexAsync<TAnswer>(IQuery<TAnswer> query, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(query);
        AwaitedCall<ReadAnswer> call = CallOf(Codec.EncodeQuery(query), isRepeatedOnTimeout: false);
        return TypedAnswers.WithIndex<TAnswer>(Codec, await Current.SendAsync(call, cancellation).ConfigureAwait(false));
    }

    public IAsyncEnumerable<AppliedCommand<TCommand>> SubscribeAsync<TCommand>(LogIndex after, CancellationToken cancellation) =>
        Current.FollowAsync<TCommand>(after, cancellation);

    protected override Task<ReadAnswer> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        SendAsync(CallOf(query, isRepeatedOnTimeout: true), cancellation);

    // If members refuse the request, the caller polls.
    protected override async Task ChangeAsync(LogIndex after, CancellationToken cancellation)
    {
        while (true)
        {
            (LogIndex After, Task<ReadAnswer> Answer) change;
            lock (_gate)
            {
                change = _change is { Answer.IsCompleted: false } open
                    ? open
                    : (_change = (after, SendAsync(new PageQuery(after, PageContent.Index), CancellationToken.None))).Value;
            }

            if (change.After > after
                || await change.Answer.WaitAsync(cancellation).ConfigureAwait(false) is not ReadCompleted reached
                || reached.AppliedIndex > after)
            {
                return;
            }
        }
    }

    private async IAsyncEnumerable<AppliedCommand<TCommand>> FollowAsync<TCommand>(
        LogIndex after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after.Value, nameof(after));

        // Waiting for a position of another stream would silently drop the commands up to there. The schema is the only
        // linearizable query that the runtime answers itself.
        if (after > LogIndex.Zero
            && await RetryAsync(() => QueryAsync(ObjectCodec.SchemaQuery, cancellation), cancellation).ConfigureAwait(false) is { } end
            && after > end.AppliedIndex)
        {
            throw Subscription.Ahead(after, end.AppliedIndex);
        }

        using MemoryStream page = new();
        while (await ReadPageAsync(after, page, cancellation).ConfigureAwait(false) is { } last)
        {
            foreach (AppliedEntry entry in PageReply.Commands(page).TakeWhile(_ => !IsOver))
            {
                cancellation.ThrowIfCancellationRequested();
                yield return entry.Decode<TCommand>(Codec);
            }

            after = last;
        }
    }

    /// <summary>Fills the buffer, and returns the last index that it covers; null when the subscription is over.</summary>
    private async Task<LogIndex?> ReadPageAsync(LogIndex after, MemoryStream page, CancellationToken cancellation)
    {
        page.SetLength(0);
        PageReply? previous = null;
        while (await RetryAsync(AskAsync, cancellation).ConfigureAwait(false) is { } answer)
        {
            PageReply reply = PageReply.Decode(answer.Result);
            if (reply.Status != PageReply.PageStatus.Page)
            {
                throw reply.Status == PageReply.PageStatus.Lost
                    ? LogCompactedException.Lost(after, reply.Index)
                    : new LogCompactedException(after, reply.Index);
            }

            // The next member may have written the events in another form.
            if (page.Length > 0 && (reply.Size, reply.Checksum) != (previous!.Size, previous.Checksum))
            {
                page.SetLength(0);
                continue;
            }

            page.Write(reply.Part.Span);
            if (page.Length >= reply.Size)
            {
                return reply.Index;
            }

            previous = reply;
        }

        return null;

        Task<ReadAnswer> AskAsync() =>
            SendAsync(new PageQuery(after, PageContent.CommandsAndEvents, (int)page.Length), cancellation);
    }

    /// <summary>Null when the watch is over.</summary>
    private async Task<ReadCompleted?> RetryAsync(Func<Task<ReadAnswer>> ask, CancellationToken cancellation)
    {
        while (!IsOver)
        {
            ReadAnswer answer = await ask().ConfigureAwait(false);
            if (answer is not ReadFailed { CanRetry: true })
            {
                return answer as ReadCompleted ?? throw new QueryFailedException((ReadFailed)answer);
            }

            await PauseAsync(RetryAfter, cancellation).ConfigureAwait(false);
        }

        return null;
    }

    private AwaitedCall<ReadAnswer> CallOf(ReadOnlyMemory<byte> query, bool isRepeatedOnTimeout) => new(CallKind.Query, query)
    {
        Deadline = Clock.Now + timeout,
        IsRepeatedOnTimeout = isRepeatedOnTimeout,
        RunsHandler = !query.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span),
    };

    private Task<ReadAnswer> SendAsync(PageQuery query, CancellationToken cancellation) => SendAsync(
        new AwaitedCall<ReadAnswer>(CallKind.Query, query.Encode())
        {
            Consistency = ReadConsistency.Stale,
            Wait = PageQuery.Wait,
            Deadline = Clock.Now + timeout + (2 * PageQuery.Wait),
            IsRepeatedOnTimeout = true,
        },
        cancellation);

    private async Task<ReadAnswer> SendAsync(AwaitedCall<ReadAnswer> call, CancellationToken cancellation)
    {
        CancellationTokenRegistration end = _over.UnsafeRegister(
            static open => ((RetryableCall)open!).Abandon(RetryActor.ShuttingDown.Reason, RetryActor.ShuttingDown.Code), call);
        try
        {
            return await send(call, cancellation).ConfigureAwait(false);
        }
        finally
        {
            end.Unregister();
        }
    }
}
