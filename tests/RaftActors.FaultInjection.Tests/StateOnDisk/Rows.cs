using Dapper;
using RaftActors.Sqlite;

namespace RaftActors.FaultInjection.Tests.StateOnDisk;

internal sealed record Insert(string Name) : ICommand<long>;

internal sealed record AllNames : IQuery<string[]>;

/// <summary>A table without a unique key, so that a command that is applied twice shows. Ballast makes a transfer take time.</summary>
internal sealed class Rows : SqliteStateMachine, IStateMachine<Insert>, IApply<Insert, long>, IAnswer<AllNames, string[]>
{
    public const int BallastBytes = 1 << 20;

    public override void OnVersionRaised(int previous, int current)
    {
        Connection.Execute("CREATE TABLE names (place INTEGER PRIMARY KEY, name TEXT NOT NULL)");
        Connection.Execute("CREATE TABLE ballast (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL)");
        Connection.Execute("INSERT INTO ballast (bytes) VALUES (@bytes)", new { bytes = new byte[BallastBytes] });
    }

    public long Apply(Insert command) => Connection.ExecuteScalar<long>("INSERT INTO names (name) VALUES (@Name) RETURNING place", command);

    public string[] Answer(AllNames query) => [.. Connection.Query<string>("SELECT name FROM names ORDER BY place")];
}
