using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary>
/// <c>--all-streams</c>: one membership change for every stream that a node runs. A change names its result, so repeating it is harmless.
/// </summary>
internal static class AllStreams
{
    /// <summary>Each stream may send its whole state to a new member, so only a few change at a time.</summary>
    private const int MaxParallel = 8;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan MaxStartWait = TimeSpan.FromSeconds(30);

    /// <summary>The streams of a node, except those whose members a catalog chooses. It waits for a node that is starting.</summary>
    /// <remarks>It does not wait for start-up code that needs this very command. <see cref="RepeatAsync"/> makes up for that.</remarks>
    /// <exception cref="NodeUnreachableException">The node does not answer, or does not run all its streams in time.</exception>
    public static async Task<MemberReport[]> ReadAsync(TargetNode node, CancellationToken token)
    {
        TimeSpan wait = node.Admin.Channel.Extend(node.Timeout < StatusTimeout ? node.Timeout : StatusTimeout);
        (TargetNode asked, long began) = (node with { Timeout = wait }, Stopwatch.GetTimestamp());
        while (true)
        {
            // A stream that the status lacks is absent before it on a node that starts, and after it on one that stops.
            HashSet<string> absent = [.. await asked.ListAbsentStreamsAsync(token).ConfigureAwait(false)];
            IReadOnlyList<string> status = await node.Admin.GetStatusAsync(node.Address, node.System, wait, token).ConfigureAwait(false);
            CatalogKey[] catalogs = await asked.ListCatalogsAsync(token).ConfigureAwait(false);
            absent.UnionWith(await asked.ListAbsentStreamsAsync(token).ConfigureAwait(false));
            MemberReport[] streams =
                [.. MemberReport.ReadAll(status).DistinctBy(r => r.StreamId).Where(r => !catalogs.Any(c => c.Contains(new(r.StreamId))))];

            // A member knows the membership only when it has read its log.
            string[] starting = [.. streams.Where(r => r.KnownHealth == StreamHealth.Starting).Select(r => r.Name)];
            absent.UnionWith(starting);
            if (absent.Count == 0 || (starting is [] && streams.Any(r => r.StartWait is not null)))
            {
                node.LeftOut = [.. absent.Order(StringComparer.Ordinal)];
                return streams;
            }

            if (Stopwatch.GetElapsedTime(began) >= node.Timeout)
            {
                string problem = $"{node} does not run {string.Join(", ", absent.Order())} now, because {AbsentStreams.Cause}.";
                throw new NodeUnreachableException($"{problem} Nothing was changed. Wait, or give --node another.") { HasAnswered = true };
            }

            await Task.Delay(RetryAfter, token).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Runs a command, and runs it again if it had to leave out streams. Start-up code that waits for a database starts those only when
    /// that serves, which may be the command's doing.
    /// </summary>
    public static async Task<int> RepeatAsync(TargetNode node, Func<Task<int>> command, CancellationToken token)
    {
        int code;
        while ((code = await command().ConfigureAwait(false)) == ExitCode.Ok && node.LeftOut is [_, ..] leftOut)
        {
            long began = Stopwatch.GetTimestamp();
            await Console.Error.WriteLineAsync($"Waiting for {node} to start {string.Join(", ", leftOut)}.").ConfigureAwait(false);
            while (!leftOut.Except(await node.ListAbsentStreamsAsync(token).ConfigureAwait(false)).Any())
            {
                if (Stopwatch.GetElapsedTime(began) >= (node.Timeout < MaxStartWait ? node.Timeout : MaxStartWait))
                {
                    string problem = $"Left out: {string.Join(", ", leftOut)}, because the start-up code of {node} still waits. Follow "
                        + "'raftactors status', and then repeat this command.";
                    return await ExitCode.FailAsync(problem, ExitCode.Failure).ConfigureAwait(false);
                }

                await Task.Delay(RetryAfter, token).ConfigureAwait(false);
            }
        }

        return code;
    }

    /// <summary>Prints one stream's answer as a line. Exit code 0 when it was done.</summary>
    public static Task<int> PrintAsync(MemberReport stream, string answer)
    {
        JsonObject line = JsonNode.Parse(answer)!.AsObject();
        line.Insert(0, "stream_id", stream.StreamId);
        line.Insert(1, "stream", stream.Stream);
        return AskingSystem.PrintAsync(line.ToJsonString());
    }

    /// <summary>Prints one JSON line for each stream as it finishes. Exit code 0 when all were done.</summary>
    public static async Task<int> ChangeEachAsync(
        TargetNode node, MemberReport[] streams, Func<MemberReport, OperatorOptions.Request> request, CancellationToken cancellationToken)
    {
        int done = 0;
        ParallelOptions options = new() { MaxDegreeOfParallelism = MaxParallel, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(streams, options, async (stream, token) =>
        {
            IStreamOperator target = node.Admin.OperatorAt(node.Address, node.System, new StreamId(stream.StreamId), node.Timeout);
            string answer = await ChangeAsync(target, node.Timeout, request(stream), token).ConfigureAwait(false);
            if (await PrintAsync(stream, answer).ConfigureAwait(false) == ExitCode.Ok)
            {
                Interlocked.Increment(ref done);
            }
        }).ConfigureAwait(false);

        if (done > 0 && done == streams.Length)
        {
            return ExitCode.Ok;
        }

        string problem = streams.Length == 0
            ? $"{node} runs no stream."
            : $"{done} of {streams.Length} streams were changed. Fix the cause and run the command again.";
        return await ExitCode.FailAsync(problem, ExitCode.Failure).ConfigureAwait(false);
    }

    // Among many streams some are always electing or transferring leadership.
    private static async Task<string> ChangeAsync(
        IStreamOperator stream, TimeSpan timeout, OperatorOptions.Request request, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            string answer;
            try
            {
                answer = await request(stream, timeout, cancellationToken).ConfigureAwait(false);
            }
            catch (NodeUnreachableException e) when (!e.HasAnswered)
            {
                answer = OperatorAnswerJson.Write(new MembershipOutcomeUnknown(e.Message));
            }

            bool isFinal = OperatorAnswer.Read(answer).AsMembership() is MembershipCommitted
                or MembershipNotChanged { Refusal: ChangeRefusal.Invalid or ChangeRefusal.DidNotCatchUp or ChangeRefusal.Withdrawn };
            if (isFinal || Stopwatch.GetElapsedTime(began) >= timeout)
            {
                return answer;
            }

            await Task.Delay(RetryAfter, cancellationToken).ConfigureAwait(false);
        }
    }
}
