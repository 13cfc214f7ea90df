using RaftActors.Hosting;

namespace Reservations;

/// <summary>Runs on each venue's leader, and reports its sales to a database that all nodes share.</summary>
public sealed class SalesReport([FromKeyedServices("report")] Database db, IConfiguration configuration) : ILeaderService
{
    public const string Schema = "CREATE TABLE IF NOT EXISTS sales (venue PRIMARY KEY, sold INTEGER, node INTEGER, token INTEGER)";

    public async Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
    {
        int node = configuration.GetValue<int>("Raft:NodeId");
        using PeriodicTimer timer = new(TimeSpan.FromSeconds(1));
        do
        {
            Seat[] seats = await leader.Typed<IVenueCommand>().QueryAsync(new AllSeats(), cancellationToken: cancellationToken);
            int sold = seats.Count(seat => seat.Sold);
            db.Write(
                """
                INSERT INTO sales VALUES (@Name, @sold, @node, @FencingToken)
                ON CONFLICT DO UPDATE SET sold = @sold, node = @node, token = @FencingToken
                WHERE token <= @FencingToken
                """,
                new { leader.Name, sold, node, leader.FencingToken });
        }
        while (await timer.WaitForNextTickAsync(cancellationToken));
    }
}
