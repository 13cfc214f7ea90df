using Dapper;
using RaftActors;
using RaftActors.Sqlite;

namespace SoakNode;

/// <summary>A tenant's pages.</summary>
public sealed class Book : SqliteStateMachine,
    IStateMachine<IBookCommand>, ITimedApply<Append, int>, IApply<Drop, int>, IAnswer<Read, long[]>
{
    public override void OnVersionRaised(int previous, int current) =>
        Connection.Execute("CREATE TABLE entries (page INTEGER, place INTEGER, number INTEGER, text BLOB, PRIMARY KEY (page, place))");

    public int Apply(Append command, IApplyContext context)
    {
        int place = Connection.ExecuteScalar<int>(
            "INSERT INTO entries SELECT @Page, coalesce(max(place), 0) + 1, @Number, @Text FROM entries WHERE page = @Page RETURNING place",
            command);
        if (command.Timer is { } delay)
        {
            context.Schedule($"{command.Number}", Append.Of(command.Page, -command.Number, bytes: 8), TimeSpan.FromMilliseconds(delay));
        }

        context.Emit(new Booked(command.Page, command.Number, place));
        return place;
    }

    public int Apply(Drop command) => Connection.Execute("DELETE FROM entries WHERE page = @Page", command);

    public long[] Answer(Read query) =>
    [
        .. Connection.Query<(long Number, byte[] Text)>("SELECT number, text FROM entries WHERE page = @Page ORDER BY place", query)
            .Select(entry => Append.Checked(entry.Number, entry.Text)),
    ];
}
