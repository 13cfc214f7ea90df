using System.Text.Json.Nodes;
using RaftActors.Node.Watching;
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
    private static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Prints one JSON line for each stream as it finishes. Exit code 0 when all were done.</summary>
    public static async Task<int> RunAsync(
        RaftAdmin admin, string node, string system, TimeSpan timeout, OperatorOptions.Request request, CancellationToken cancellationToken)
    {
        MemberReport[] streams = await ReadAsync(admin, node, system, timeout, cancellationToken).ConfigureAwait(false);
        return await ChangeEachAsync(admin, node, system, timeout, streams, _ => request, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The streams of a node, except those whose members a catalog chooses.</summary>
    public static async Task<MemberReport[]> ReadAsync(
        RaftAdmin admin, string node, string system, TimeSpan timeout, CancellationToken cancellationToken)
    {
        TimeSpan wait = timeout < StatusTimeout ? timeout : StatusTimeout;
        IReadOnlyList<string> status = await admin.GetStatusAsync(node, system, wait, cancellationToken).ConfigureAwait(false);
        (uint First, uint Last, string Name)[] catalogs =
            await new CatalogAdmin(admin.Channel, node, system, wait).ListAsync(cancellationToken).ConfigureAwait(false);
        return
        [
            .. MemberReport.ReadAll(status).DistinctBy(r => r.StreamId)
                .Where(r => !catalogs.Any(catalog => r.StreamId >= catalog.First && r.StreamId <= catalog.Last)),
        ];
    }

    /// <summary>Asks every node that one node knows for its streams.</summary>
    public static async Task<(Outage Outage, IReadOnlyDictionary<uint, string> Addresses)> SurveyAsync(
        RaftAdmin admin, string node, string system, TimeSpan timeout, CancellationToken cancellationToken)
    {
        Dictionary<uint, string> addresses =
            await new CatalogAdmin(admin.Channel, node, system, timeout).AddressesAsync(cancellationToken).ConfigureAwait(false);
        MemberReport[]?[] reports = await Task.WhenAll(addresses.Select(n => AskAsync(n.Key, n.Value))).ConfigureAwait(false);
        return (new Outage(addresses.Keys.Zip(reports).ToDictionary()), addresses);

        async Task<MemberReport[]?> AskAsync(uint id, string address)
        {
            try
            {
                IReadOnlyList<string> lines =
                    await admin.Channel.ProbeAsync(address, system, SurveyTimeout, cancellationToken).ConfigureAwait(false);

                // A successor may have taken over the address.
                MemberReport[] streams = MemberReport.ReadAll(lines);
                return streams.Length == 0 || streams.Any(s => s.NodeId == id) ? streams : null;
            }
            catch (NodeUnreachableException e)
            {
                return e.HasAnswered ? [] : null;
            }
        }
    }

    /// <summary>Prints one stream's answer as a line. Exit code 0 when it was done.</summary>
    public static Task<int> PrintAsync(MemberReport stream, string answer)
    {
        JsonObject line = JsonNode.Parse(answer)!.AsObject();
        line.Insert(0, "stream_id", stream.StreamId);
        line.Insert(1, "stream", stream.Stream);
        return AskingSystem.PrintAsync(line.ToJsonString());
    }

    public static async Task<int> ChangeEachAsync(
        RaftAdmin admin,
        string node,
        string system,
        TimeSpan timeout,
        MemberReport[] streams,
        Func<MemberReport, OperatorOptions.Request> request,
        CancellationToken cancellationToken)
    {
        int done = 0;
        ParallelOptions options = new() { MaxDegreeOfParallelism = MaxParallel, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(streams, options, async (stream, token) =>
        {
            IStreamOperator target = admin.OperatorAt(node, system, new StreamId(stream.StreamId), timeout);
            string answer = await ChangeAsync(target, admin.Channel.Time, timeout, request(stream), token).ConfigureAwait(false);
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
        await Console.Error.WriteLineAsync($"raftactors: {problem}").ConfigureAwait(false);
        return ExitCode.Failure;
    }

    // Among many streams some are always electing or transferring leadership.
    private static async Task<string> ChangeAsync(
        IStreamOperator stream, TimeProvider time, TimeSpan timeout, OperatorOptions.Request request, CancellationToken cancellationToken)
    {
        long began = time.GetTimestamp();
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
            if (isFinal || time.GetElapsedTime(began) >= timeout)
            {
                return answer;
            }

            await Task.Delay(RetryAfter, time, cancellationToken).ConfigureAwait(false);
        }
    }
}
