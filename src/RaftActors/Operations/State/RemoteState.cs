using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using RaftActors.Administration;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.State;

/// <summary>The state machine of a stream, for an operator who reaches any node. <see cref="StateCalls"/> is the other end.</summary>
/// <remarks>It throws a <see cref="StateRequestException"/>, or a <see cref="NodeUnreachableException"/> before any effect.</remarks>
internal sealed class RemoteState(AdminChannel channel, string node, string system, string stream, TimeSpan timeout)
{
    // As Base64, it fits into the smallest frame that Akka.Remote allows.
    private const int PutBytes = 21_000;

    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    // Counts the steps that took so long that the node may have dropped their call.
    private int _stalls;

    /// <summary>The bytes are for the SQLite store, and not in the state machine's own format.</summary>
    public bool IsSql { get; init; }

    /// <summary>A linearizable read.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(ReadOnlyMemory<byte> request, CancellationToken cancellationToken) =>
        Checked(await DeliverAsync(RequestFor(StateAction.Read, timeout), request, cancellationToken).ConfigureAwait(false)).Data;

    /// <summary>Has one member run SQL as a command, and undo it.</summary>
    public async Task<ReadOnlyMemory<byte>> PreviewAsync(ReadOnlyMemory<byte> change, CancellationToken cancellationToken) =>
        Checked(await DeliverAsync(RequestFor(StateAction.Preview, timeout), change, cancellationToken).ConfigureAwait(false)).Data;

    /// <summary>Changes the state through the log, at most once.</summary>
    public Task<StateChange> ChangeAsync(ReadOnlyMemory<byte> change, CancellationToken cancellationToken) =>
        ChangeAsync(change, null, cancellationToken);

    /// <summary>The same, or with the <see cref="StateRequestException.Key"/> of an earlier call its repetition.</summary>
    public async Task<StateChange> ChangeAsync(ReadOnlyMemory<byte> change, string? earlierKey, CancellationToken cancellationToken)
    {
        string key = earlierKey ?? StateRequest.NewKey(channel.System.Scheduler.Now);
        StateOutcome outcome = new(StateOutcomeKind.Unknown, "There was no answer.");
        bool isRepeated = earlierKey is not null;
        TimeSpan deadline = channel.System.Scheduler.MonotonicClock + timeout;
        while (Left() > TimeSpan.Zero && !cancellationToken.IsCancellationRequested)
        {
            try
            {
                StateRequest request = RequestFor(StateAction.Change, Left()) with { Key = key, IsRepeated = isRepeated };
                outcome = await DeliverAsync(request, change, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e) when (isRepeated && e is NodeUnreachableException or OperationCanceledException)
            {
                outcome = new(StateOutcomeKind.Unknown, e.FullMessage());
            }

            if (outcome.Kind != StateOutcomeKind.Unknown)
            {
                break;
            }

            isRepeated = true;
            await Task.Delay(LongRequest.MaxWait, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return outcome.Kind is StateOutcomeKind.Done ? new(new LogIndex(outcome.Index), outcome.Text)
            : throw (isRepeated && outcome.Kind != StateOutcomeKind.Rejected
                ? new StateRequestException($"The outcome is unknown: the change may have been applied. {outcome.Text}") { Key = key }
                : new StateRequestException($"Nothing was changed. {outcome.Text}"));

        TimeSpan Left() => deadline - channel.System.Scheduler.MonotonicClock;
    }

    /// <summary>One attempt. Once the node may have begun a change, it returns an outcome and does not throw.</summary>
    public async Task<StateOutcome> SendAsync(StateRequest request, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        string call = Guid.NewGuid().ToString("N");
        for (int at = 0; at == 0 || at < bytes.Length; at += PutBytes)
        {
            string piece = Convert.ToBase64String(bytes.Span[at..Math.Min(at + PutBytes, bytes.Length)]);
            AdminReply put = await AskAsync($"put {call} {at} {piece}", cancellationToken).ConfigureAwait(false);
            if (!put.Accepted)
            {
                return new(StateOutcomeKind.Refused, StateCalls.Explain(node, put));
            }
        }

        (byte[]? data, int received, int polls) = (null, 0, 0);
        TimeSpan late = channel.System.Scheduler.MonotonicClock + TimeSpan.FromMilliseconds(request.Milliseconds) + Margin;
        try
        {
            AdminReply last = await LongRequest.PollAsync(PollAsync, reply => new(Take(reply))).ConfigureAwait(false);
            return !last.Accepted ? new(StateOutcomeKind.Unknown, StateCalls.Explain(node, last))
                : last.Lines is [var outcome, _, ..] ? JsonSerializer.Deserialize<StateOutcome>(outcome)! with { Data = data }
                : new(StateOutcomeKind.Unknown, $"{node} has not finished in time.");
        }
        catch (NodeUnreachableException)
        {
            string why = $"{node} has stopped answering.";
            return request.Action == StateAction.Change ? new(StateOutcomeKind.Unknown, why) : throw new NodeUnreachableException(why);
        }
        catch (OperationCanceledException)
        {
            // Ends the call now. Otherwise the node would work on until its idle timeout.
            Task ended = AskAsync($"end {call}", CancellationToken.None);
            await ended.WaitAsync(Margin, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (request.Action != StateAction.Change)
            {
                throw;
            }

            return new(StateOutcomeKind.Unknown, "It was interrupted.");
        }

        Task<AdminReply> PollAsync() =>
            AskAsync(polls++ == 0 ? $"run {call} {JsonSerializer.Serialize(request)}" : $"get {call} {received}", cancellationToken);

        bool Take(AdminReply reply)
        {
            if (reply.Lines is not [_, var length, ..])
            {
                return channel.System.Scheduler.MonotonicClock > late;
            }

            reply.Data.CopyTo((data ??= new byte[int.Parse(length, CultureInfo.InvariantCulture)]).AsMemory(received));
            return (received += reply.Data.Length) == data.Length;
        }
    }

    private static StateOutcome Checked(StateOutcome outcome) =>
        outcome.Kind == StateOutcomeKind.Done ? outcome : throw new StateRequestException(outcome.Text);

    private StateRequest RequestFor(StateAction action, TimeSpan time) =>
        new(stream, action, IsSql, (long)Math.Ceiling(time.TotalMilliseconds))
        {
            Who = $"{Environment.UserName}@{Environment.MachineName}",
        };

    /// <summary>Repeats an attempt that has failed without effect after a stall of the node, for as long as the request has time.</summary>
    private async Task<StateOutcome> DeliverAsync(StateRequest request, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        while (true)
        {
            (int stalls, long began) = (_stalls, Stopwatch.GetTimestamp());
            StateOutcome outcome = await SendAsync(request, bytes, cancellationToken).ConfigureAwait(false);
            request = request with { Milliseconds = request.Milliseconds - (long)Stopwatch.GetElapsedTime(began).TotalMilliseconds };
            bool isInDoubt = request.Action == StateAction.Change && outcome.Kind == StateOutcomeKind.Unknown;
            bool isFinal = outcome.Kind is StateOutcomeKind.Done or StateOutcomeKind.Rejected;
            if (isFinal || isInDoubt || stalls == _stalls || request.Milliseconds <= 0)
            {
                return outcome;
            }
        }
    }

    private async Task<AdminReply> AskAsync(string words, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        AdminReply reply = await channel
            .SendAsync(node, system, $"{StateCalls.Verb} {words}", LongRequest.MaxWait + Margin, cancellationToken).ConfigureAwait(false);

        // The node's idle time spans the end of one step and the start of the next.
        if (Stopwatch.GetElapsedTime(began) >= StateCalls.IdleTimeout / 2)
        {
            Interlocked.Increment(ref _stalls);
        }

        return reply;
    }
}

/// <summary>An operator's change that was applied. The summary holds none of the data.</summary>
internal sealed record StateChange(LogIndex Index, string Summary);
