using Dapper;
using RaftActors;
using RaftActors.Sqlite;

namespace Tickets;

// Returns the review's number.
public sealed record Review(string Show, int Stars) : ICommand<long>;

public sealed record RatingOf(string Show) : IQuery<double?>;

public sealed class Reviews : SqliteStateMachine, IStateMachine<Review>, IApply<Review, long>, IAnswer<RatingOf, double?>
{
    public override void OnVersionRaised(int previous, int current)
    {
        if (previous < 1)
        {
            Connection.Execute("CREATE TABLE reviews (id INTEGER PRIMARY KEY, show TEXT NOT NULL, stars INTEGER NOT NULL)");
            Connection.Execute("CREATE INDEX reviews_by_show ON reviews (show, stars)");
        }
    }

    public long Apply(Review command) => command.Stars is >= 1 and <= 5
        ? Connection.ExecuteScalar<long>("INSERT INTO reviews (show, stars) VALUES (@Show, @Stars) RETURNING id", command, Transaction)
        : throw new CommandRejectedException("A review has one to five stars.");

    public double? Answer(RatingOf query) => Connection.ExecuteScalar<double?>("SELECT avg(stars) FROM reviews WHERE show = @Show", query);
}
