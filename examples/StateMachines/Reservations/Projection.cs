using System.Text.Json;
using RaftActors;
using RaftActors.Hosting;
using RaftActors.Protocol;

namespace Reservations;

/// <summary>Copies the seats of all venues on this node into one SQLite table.</summary>
public sealed class Projection(RaftCatalog<IVenueCommand> venues, [FromKeyedServices("projection")] Database db, ILogger<Projection> log)
    : BackgroundService
{
    // Rows belong to a stream's id, because a venue that is deleted and created again is another stream with other indexes.
    public const string Schema = """
        CREATE TABLE IF NOT EXISTS venues (id INTEGER PRIMARY KEY, name, position);
        CREATE TABLE IF NOT EXISTS seats (
            venue INTEGER REFERENCES venues ON DELETE CASCADE, seat, customer, sold, expired, PRIMARY KEY (venue, seat));
        """;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Dictionary<long, Task> readers = [];
        using PeriodicTimer timer = new(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            try
            {
                var local = (await venues.ListAsync(stoppingToken)).Where(v => v.Local is not null).ToDictionary(v => (long)v.Id.Value);
                db.Write("DELETE FROM venues WHERE id NOT IN (SELECT value FROM json_each(@ids))", new { ids = Json(local.Keys) });
                readers = readers.Where(reader => !reader.Value.IsCompleted).ToDictionary();
                foreach (long id in local.Keys.Except(readers.Keys).ToArray())
                {
                    readers[id] = ReadAsync(local[id], stoppingToken);
                }
            }
            catch (Exception e) when (!stoppingToken.IsCancellationRequested)
            {
                log.LogWarning("The list of venues is not up to date: {Reason}", e.Message);
            }
        }
    }

    // Ends when the replica leaves this node, or on an error. The loop above then starts it again if needed.
    private async Task ReadAsync(CatalogStream<IVenueCommand> venue, CancellationToken stopping)
    {
        try
        {
            // After a restore, a new venue may get the id of one that was lost.
            db.Write(
                "DELETE FROM venues WHERE id = @id AND name <> @Name; INSERT OR IGNORE INTO venues VALUES (@id, @Name, 0)",
                new { id = (long)venue.Id.Value, venue.Name });
            await (venue.Local is { } replica ? FollowAsync(venue.Id.Value, replica, stopping) : Task.CompletedTask);
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            log.LogWarning("The projection of {Venue} was interrupted: {Reason}", venue.Name, e.Message);
        }
    }

    private async Task FollowAsync(long id, RaftStream<IVenueCommand> replica, CancellationToken stopping)
    {
        const string SavePosition = "UPDATE venues SET position = @position WHERE id = @id;";
        LogIndex saved = new(db.Read<long>("SELECT position FROM venues WHERE id = @id", new { id }).Single());
        try
        {
            await foreach ((LogIndex index, IVenueCommand command, _) in replica.SubscribeAsync(saved, stopping))
            {
                (string sql, string seat, string? customer) = command switch
                {
                    Hold c => ("INSERT INTO seats VALUES (@id, @seat, @customer, 0, 0) ON CONFLICT DO UPDATE SET customer = @customer",
                        c.Seat, c.Customer),
                    Buy c => ("UPDATE seats SET sold = 1 WHERE venue = @id AND seat = @seat", c.Seat, c.Customer),
                    Expire c => ("UPDATE seats SET customer = NULL, expired = expired + 1 WHERE venue = @id AND seat = @seat",
                        c.Seat, null),
                    _ => throw new NotSupportedException($"The projection does not know {command}."),
                };
                db.Write(SavePosition + sql, new { id, position = index.Value, seat, customer });
            }
        }
        catch (LogCompactedException)
        {
            (Seat[] seats, LogIndex index) = await replica.QueryWithIndexAsync(new AllSeats(), stopping);
            db.Write(
                SavePosition + """
                DELETE FROM seats WHERE venue = @id;
                INSERT INTO seats SELECT @id, value->>'Name', value->>'Customer', value->>'Sold', value->>'ExpiredHolds'
                FROM json_each(@seats)
                """,
                new { id, position = index.Value, seats = Json(seats) });
            log.LogInformation("The projection of stream {Id} was rebuilt from its state at index {Index}.", id, index);
        }
    }

    private static string Json(object value) => JsonSerializer.Serialize(value);
}
