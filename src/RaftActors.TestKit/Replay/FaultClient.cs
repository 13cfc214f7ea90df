using RaftActors.Internal.Client.Codecs;

namespace RaftActors.TestKit.Replay;

/// <summary>
/// Sends the user's commands and queries during a run with faults, and records the replies. Every request has its own randomness, so that
/// a schedule can leave some out without changing the others.
/// </summary>
internal sealed class FaultClient(LocalCluster cluster, FaultSchedule schedule, RunRecord record, byte[][] commands, byte[][] queries)
{
    /// <summary>The <see cref="ProposeOptions.Key"/> of a command that is to throw after its handler.</summary>
    public const ulong MustThrow = 1;

    private const int MaxAttempts = 3;

    /// <summary>The requests are spread over this time. A schedule that is shorter has only the first of them.</summary>
    public static readonly TimeSpan FullTime = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(200);

    private readonly SimulationRandom _requests = new SimulationRandom(schedule.Seed).Fork(25);
    private readonly List<ClusterCall<ProposalAnswer>> _proposals = [];
    private readonly List<(ClusterCall<ReadAnswer> Call, byte[] Query)> _reads = [];
    private readonly HashSet<byte[]> _answered = [];
    private readonly Dictionary<byte[], string> _errors = [];

    // The request that is being sent, how often it was sent, and its latest call. The next request waits for that call.
    private int _number = 1;
    private int _attempts;
    private ClusterCall<ProposalAnswer>? _awaited;

    /// <summary>The queries that have never been answered, each with its last error.</summary>
    public IEnumerable<(string Query, string Error)> Unanswered =>
        queries.Except(_answered).Select(query => (ObjectCodec.Describe(query), _errors.GetValueOrDefault(query, "no answer")));

    public bool IsDone => _number > Count && _proposals.Count == 0;

    /// <summary>Set once the cluster has refused a command that it can never accept.</summary>
    public Finding? Refusal { get; private set; }

    private int Count => RequestsWithin(schedule.HostileTime, commands.Length);

    public static int RequestsWithin(TimeSpan time, int commands) =>
        (int)((commands + Math.Clamp(2 * commands, 40, 200)) * time.Ticks / FullTime.Ticks);

    public void Poll()
    {
        _proposals.RemoveAll(TryRecord);
        _reads.RemoveAll(read => TryRecord(read.Call, read.Query));
        while (_number <= Count && _awaited is not { IsCompleted: false } && cluster.Leader is { } leader)
        {
            if (schedule.WithoutRequests.Contains(_number) || _awaited?.Answer is ProposalCommitted || _attempts == MaxAttempts)
            {
                (_number, _attempts, _awaited) = (_number + 1, 0, null);
            }
            else if (!TrySend(leader))
            {
                return;
            }
        }
    }

    /// <summary>Asks a member all queries, and waits for the answers.</summary>
    public void AskAll(NodeId member)
    {
        foreach (byte[] query in queries)
        {
            LogIndex before = cluster.Mirror.Committed.HighestIndex;
            ClusterCall<ReadAnswer> call = cluster.BeginQuery(member, query);

            // A failure names no index, so it can be compared only if nothing was committed meanwhile.
            if (cluster.Wait(call) is ReadFailed { CanRetry: false } failed && before == cluster.Mirror.Committed.HighestIndex)
            {
                record.Add(new Observation.Answer($"member {member}", before, query, new(null, failed.Reason)));
            }

            TryRecord(call, query);
        }
    }

    /// <summary>False if the request is not due yet.</summary>
    private bool TrySend(NodeId leader)
    {
        SimulationRandom random = _requests.Fork((ulong)_number);
        if (_number > RequestsWithin(cluster.Now, commands.Length))
        {
            return false;
        }

        // The first pass keeps the user's order, because later commands often depend on earlier ones.
        bool isFirstPass = _number <= commands.Length;
        byte[] command = isFirstPass || random.Chance(0.3) ? commands[(_number - 1) % commands.Length] : random.Pick(commands);
        bool mustThrow = random.Chance(0.1), overlaps = !isFirstPass && random.Chance(0.4);
        NodeId drawn = random.Pick(cluster.Members), member = _attempts++ == 0 && cluster.Running.Contains(drawn) ? drawn : leader;
        if (mustThrow && _attempts == 1)
        {
            _proposals.Add(cluster.BeginPropose(member, command, new ProposeOptions { Timeout = Timeout, Key = MustThrow }));
        }

        _proposals.Add(_awaited = cluster.BeginPropose(member, command, new ProposeOptions { Timeout = Timeout }));
        if (overlaps)
        {
            (_number, _attempts, _awaited) = (_number + 1, 0, null);
        }

        if (queries.Length > 0)
        {
            byte[] query = random.Pick(queries);
            _reads.Add((cluster.BeginQuery(random.Pick(cluster.Members), query), query));
        }

        return true;
    }

    private bool TryRecord(ClusterCall<ProposalAnswer> call)
    {
        if (call.Answer is ProposalRefused { Code: RefusalCode.EntryTooLarge } refused)
        {
            Refusal ??= new($"A command is refused: {refused.Reason}", Finding.TooLarge);
        }

        // The record takes failures from the log.
        record.CatchUp();
        if (call.Answer is ProposalCommitted done && !ObjectCodec.IsCommandFailure(done.Result.Span)
            && !record.Skipped.Contains(done.Index))
        {
            record.Add(new Observation.Result("the cluster", done.Index, new(done.Result.ToArray())));
        }

        return call.IsCompleted;
    }

    private bool TryRecord(ClusterCall<ReadAnswer> call, byte[] query)
    {
        if (call.Answer is ReadCompleted read)
        {
            record.Add(new Observation.Answer($"member {call.Member}", read.AppliedIndex, query, new(read.Result.ToArray())));
            if (ObjectCodec.IsRejection(read.Result.Span))
            {
                _errors[query] = ObjectCodec.DecodeRejection(read.Result.Span).Message;
            }
            else
            {
                _answered.Add(query);
            }
        }
        else if (call.Answer is ReadFailed { CanRetry: false } failed)
        {
            _errors[query] = failed.Reason;
        }

        return call.IsCompleted;
    }
}
