using Microsoft.Data.Sqlite;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Persistence.Format;
using RaftActors.TestKit;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>The journal's state machine on three members in virtual time.</summary>
internal sealed class LocalJournal : IDisposable
{
    private long _lastBlob;
    private int _lastKey;

    public LocalCluster Cluster { get; } = new(3, static () => new JournalStateMachine());

    public NodeId Leader => Cluster.WaitForLeader();

    public static byte[] Record(Content content, params string[] tags) => new EventRecord(tags, 1, "", "", new(1, "", content)).Encode();

    public static Operation.Write Write(string id, long first, IEnumerable<byte[]> records, long writer = 1)
    {
        NumberedEvent[] events = [.. records.Select((record, i) => new NumberedEvent(first + i, record))];
        return new(id, writer, first, first + events.Length - 1, Content.Of(NumberedEvent.Encode(events)));
    }

    public static byte[] Command(params IEnumerable<Operation> operations) => Operation.Command([.. operations.Select(o => o.Encode())]);

    public OutcomeKind[] Apply(params IEnumerable<Operation> operations) =>
        [.. Outcome.Decode(Cluster.Propose<byte[]>(Leader, Command(operations))).Select(outcome => outcome.Kind)];

    public void Do(params IEnumerable<Operation> operations) => Assert.All(Apply(operations), kind => Assert.Equal(OutcomeKind.Done, kind));

    public Content Upload(int parts)
    {
        long blob = ++_lastBlob;
        foreach (int[] numbers in Enumerable.Range(0, parts).Chunk(50))
        {
            Do(numbers.Select(number => new Operation.PutPart(blob, number, new byte[Limits.Part])));
        }

        return Content.InBlob(blob, parts * Limits.Part);
    }

    public byte[] Ask(Request request) => Cluster.Query<byte[]>(Leader, request.Encode());

    /// <summary>Returns the summary.</summary>
    public string Operate(Repair repair)
    {
        byte[] entry = OperatorChange.Encode($"{++_lastKey}", isSql: false, repair.Encode());
        ProposalAnswer answer = Cluster.Wait(Cluster.Begin(Leader, "repair", Submit, why => throw new InvalidOperationException(why)));
        ReadOnlySpan<byte> reply = Assert.IsType<ProposalCommitted>(answer).Result.Span;
        return ObjectCodec.IsRejection(reply) ? throw ObjectCodec.DecodeRejection(reply) : OperatorChange.DecodeReply(reply).Item2;

        Task<ProposalAnswer> Submit(RaftStream member)
        {
            LocalProposal proposal = new(entry, new ProposeOptions { Forward = false }) { IsOfOperator = true };
            proposal.Deadline = member.Clock.Now + TimeSpan.FromSeconds(20);
            member.Link.Gate.Submit(proposal);
            return proposal.Task;
        }
    }

    /// <summary>An ID appears once for each page that has a part of it.</summary>
    public List<IdUsage> Usage(string prefix, bool withBytes)
    {
        List<IdUsage> pieces = [];
        for (UsagePage page = new([], Request.Usage.Of(prefix, withBytes)); page.Next is { } request; pieces.AddRange(page.Items))
        {
            page = UsagePage.Decode(Ask(request));
        }

        return pieces;
    }

    public long HighestOf(string id) => Binary.Decode(Ask(new Request.Highest(id)), Binary.ReadNumber);

    public List<StoredEvent> ReadAll(Func<PageBounds, Request> request, long after = 0, long upTo = long.MaxValue, int pageBytes = 100_000)
    {
        List<StoredEvent> events = [];
        Page<StoredEvent> page;
        do
        {
            page = Page<StoredEvent>.Decode(Ask(request(new PageBounds(after, upTo, Seen: 0, pageBytes))), StoredEvent.Read);
            events.AddRange(page.Items);
            after = page.Position;
        }
        while (after < page.End);
        return events;
    }

    /// <summary>Counts rows in a member's file, where deleted events are visible too.</summary>
    public long Count(NodeId member, string table) => NumberIn(member, $"SELECT count(*) FROM {table}");

    public long NumberIn(NodeId member, string sql)
    {
        // Like any request but a command, it has the member commit.
        Cluster.Status(member);
        using SqliteConnection file = new($"Data Source={FileOf(member)};Mode=ReadOnly;Pooling=false");
        file.Open();
        using SqliteCommand count = file.CreateCommand();
#pragma warning disable CA2100 // The texts are constants of the tests.
        count.CommandText = sql;
#pragma warning restore CA2100
        return (long)count.ExecuteScalar()!;
    }

    public string FileOf(NodeId member) =>
        Directory.GetFiles(Cluster.StateDirectoryOf(member), "state.db", SearchOption.AllDirectories).Single();

    /// <summary>Crashes the leader, and starts it again when another member leads.</summary>
    public void ReplaceLeader()
    {
        NodeId leader = Leader;
        Cluster.Crash(leader);
        Cluster.WaitForLeader();
        Cluster.Restart(leader);
    }

    public void RestartAll()
    {
        Cluster.Members.ToList().ForEach(member => Cluster.Crash(member));
        Cluster.Members.ToList().ForEach(Cluster.Restart);
    }

    public void Dispose() => Cluster.Dispose();
}
