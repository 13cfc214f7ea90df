using System.Text.Json;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Answers;

/// <summary>What an application returns from a web endpoint without a thought: System.Text.Json writes it and reads it again.</summary>
[Trait("Tier", "Quick")]
public sealed class SystemTextJsonSpec
{
    public static TheoryData<string, object> Numbers => new()
    {
        { "5", new Term(5) },
        { "9223372036854775807", new LogIndex(long.MaxValue) },
        { "4294967295", new NodeId(uint.MaxValue) },
        { "7", new StreamId(7) },
        { "{\"Term\":2,\"Index\":3}", new EntryId(new Term(2), new LogIndex(3)) },
    };

    [Theory]
    [MemberData(nameof(Numbers))]
    public void Ids_and_positions_must_be_numbers(string json, object value)
    {
        Assert.Equal(json, JsonSerializer.Serialize(value));
        Assert.Equal(value, JsonSerializer.Deserialize(json, value.GetType()));
    }

    [Fact]
    public void Id_that_was_written_as_an_object_must_be_read() =>
        Assert.Equal(new NodeId(3), JsonSerializer.Deserialize<NodeId>("""{"Value":3,"IsNone":false}"""));

    [Fact]
    public void Ids_must_be_keys()
    {
        Dictionary<NodeId, int> lags = new() { [new NodeId(2)] = 17 };
        string json = JsonSerializer.Serialize(lags);
        Assert.Equal("""{"2":17}""", json);
        Assert.Equal(lags, JsonSerializer.Deserialize<Dictionary<NodeId, int>>(json));
    }

    [Fact]
    public void Answers_must_say_what_they_are_and_come_back()
    {
        ProposalAnswer[] answers =
        [
            new CommittedNotApplied(new LogIndex(4), new Term(2), "disk"),
            new NotLeader(new NodeId(3), "127.0.0.1:4003"),
            new Overloaded("max-open-requests"),
            new OutcomeUnknown("the term changed"),
            new ProposalRefused(RefusalCode.TermChanged, "term 3"),
        ];
        Assert.Equal(answers, JsonSerializer.Deserialize<ProposalAnswer[]>(JsonSerializer.Serialize(answers)));

        string json = JsonSerializer.Serialize<ProposalAnswer>(new ProposalCommitted(new LogIndex(4), new Term(2), new byte[] { 1, 2 }));
        Assert.Equal("""{"$type":"ProposalCommitted","Index":4,"Term":2,"Result":"AQI="}""", json);
        ProposalCommitted committed = Assert.IsType<ProposalCommitted>(JsonSerializer.Deserialize<ProposalAnswer>(json));
        Assert.Equal(new LogIndex(4), committed.Index);
        Assert.Equal([1, 2], committed.Result.ToArray());
    }

    [Fact]
    public void Status_of_a_running_stream_must_be_written_and_read()
    {
        using VirtualCluster cluster = new();
        StreamStatus status = cluster.Leader().Status();

        StreamStatus? read = JsonSerializer.Deserialize<StreamStatus>(JsonSerializer.Serialize(status, JsonSerializerOptions.Web), JsonSerializerOptions.Web);

        Assert.Equal((status.Stream, status.Node, status.Term, status.LastEntry), (read!.Stream, read.Node, read.Term, read.LastEntry));
        Assert.Equal(status.Membership.ToString(), read.Membership.ToString());
    }
}
