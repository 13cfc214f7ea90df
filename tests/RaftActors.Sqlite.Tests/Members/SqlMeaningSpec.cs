using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Sqlite.Tests.StandIn;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>In a state machine, <c>changes()</c> and <c>?1</c> mean what they do on a plain file, except in older entries.</summary>
[Trait("Tier", "Quick")]
public sealed class SqlMeaningSpec
{
    [Fact]
    public void A_new_stream_must_have_the_meaning_of_SQLite_in_its_first_raise_and_in_commands()
    {
        using LocalCluster cluster = new(3, () => new Sales(), seed: 1);

        string inCommand = cluster.Propose(cluster.WaitForLeader(), new Sell("c"));

        Assert.Equal("a:2,b:1,c:1", inCommand);
    }

    [Fact]
    public void Entries_of_release_0_7_0_must_replay_as_they_did()
    {
        using TemporaryFolder folder = new();
        Sales sales = new();
        using SqliteStore store = (SqliteStore)((IStateOnDisk)sales).OpenStore(folder.Path);
        store.UseFormat(2);
        store.BeginBatch();
        store.BeginVersionRaise(default, default);
        sales.OnVersionRaised(0, 1);
        store.EndCommand(keepChanges: true);
        store.BeginCommand(default, default);

        Assert.Equal("a:2", sales.Apply(new Sell("c")));

        store.EndCommand(keepChanges: true);
        store.CommitBatch();
    }

    [Theory]
    [InlineData("SELECT ?1 || ?2", "?2 ?1", 3, "ba")]
    [InlineData("SELECT ?1 || ?2", "?2 ?1", 2, "ab")]
    [InlineData("SELECT ?1 || ?2", "2 1", 3, "ba")]
    [InlineData("SELECT ?3", "?3", 3, "a")]
    [InlineData("SELECT @x || ?2", "?2 @x", 3, "ba")]
    [InlineData("SELECT ?2 || ?1", "@x @y", 3, "ba")]
    [InlineData("SELECT ?1", "?2", 3, "The parameter ?1 has no value")]
    public void A_numbered_parameter_must_be_found_by_its_name_and_otherwise_by_its_position(
        string sql, string names, byte format, string expected)
    {
        using TestStore store = new();
        store.Engine.UseFormat(format);
        using DbCommand command = store.Sql.CreateCommand();
        command.CommandText = sql;
        command.Parameters.AddRange(names.Split(' ').Select((name, i) => new SqliteParameter(name, "ab"[i..(i + 1)])).ToArray());
        object? result = null;

        Exception? error = Record.Exception(() => store.Batch(() => store.Command(() => result = command.ExecuteScalar())));

        Assert.Equal(expected, result ?? error.Message.Split('.')[0]);
    }

    internal sealed record Sell(string Item) : ICommand<string>;

    internal sealed class Sales : SqliteStateMachine, IStateMachine<Sell>, IApply<Sell, string>
    {
        public override void OnVersionRaised(int previous, int current) => Connection.Execute(
            $"{MeaningSpec.Schema}; INSERT INTO sales VALUES ('a'); INSERT INTO sales VALUES ('a'); INSERT INTO sales VALUES ('b')");

        public string Apply(Sell command)
        {
            Connection.Execute("UPDATE sales SET k = k; INSERT INTO sales VALUES (@Item)", command);
            return string.Join(',', Connection.Query<string>(MeaningSpec.Stock));
        }
    }
}
