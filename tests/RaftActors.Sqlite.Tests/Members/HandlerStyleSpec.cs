using Dapper;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>However a handler is written, a violated constraint rejects its whole command, and the stream goes on.</summary>
[Trait("Tier", "Quick")]
public sealed class HandlerStyleSpec
{
    internal enum Style
    {
        Select,
        Iterator,
        WaitsForTask,
    }

    [Theory]
    [InlineData(nameof(Style.Select))]
    [InlineData(nameof(Style.Iterator))]
    [InlineData(nameof(Style.WaitsForTask))]
    public void Violated_constraint_must_undo_the_whole_command(string style)
    {
        using LocalCluster cluster = new(3, () => new Names(Enum.Parse<Style>(style)), seed: 1);
        NodeId leader = cluster.WaitForLeader();
        Assert.Equal([1, 2], cluster.Propose(leader, new Add(["a", "b"])));

        Exception rejection = Assert.Throws<CommandRejectedException>(() => cluster.Propose(leader, new Add(["c", "a"])));
        Assert.Equal("SQLite Error 19: 'UNIQUE constraint failed: names.name'.", rejection.Message);
        Assert.All(cluster.Members, member => Assert.Equal(2, cluster.Query(member, new Count())));
    }

    internal sealed record Add(string[] Names) : ICommand<IEnumerable<long>>;

    internal sealed record Count : IQuery<long>;

    internal sealed class Names(Style style) : SqliteStateMachine, IStateMachine<Add>, IApply<Add, IEnumerable<long>>, IAnswer<Count, long>
    {
        private const string Insert = "INSERT INTO names (name) VALUES (@name) RETURNING id";

        public override void OnVersionRaised(int previous, int current) =>
            Connection.Execute("CREATE TABLE names (id INTEGER PRIMARY KEY, name TEXT UNIQUE)");

        public IEnumerable<long> Apply(Add command) => style switch
        {
            Style.Select => command.Names.Select(name => Connection.ExecuteScalar<long>(Insert, new { name })),
            Style.Iterator => Iterate(command.Names),
            _ => Array.ConvertAll(command.Names, name => Connection.ExecuteScalarAsync<long>(Insert, new { name }).Result),
        };

        public long Answer(Count query) => Connection.ExecuteScalar<long>("SELECT count(*) FROM names");

        private IEnumerable<long> Iterate(string[] names)
        {
            foreach (string name in names)
            {
                yield return Connection.QuerySingle<long>(Insert, new { name });
            }
        }
    }
}
