using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>A projection without a name. It follows a stream through faults, and continues on one node after another.</summary>
internal sealed class Subscribers(Cluster cluster)
{
    private Position? _position;

    /// <summary>Follows for a few seconds, or until it is stopped.</summary>
    public Task FollowAsync(CancellationToken stop) => cluster.AnyNode().CallAsync(async client =>
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(TimeSpan.FromSeconds(1 + cluster.UpTo(10)));
        (int history, Position? position) = (cluster.History, cluster.Random.Next(4) == 0 ? null : _position);
        string name = position?.Name ?? cluster.AnyStream();
        _position = null;
        if (await client.FindAsync(name) is not { } stream)
        {
            return client;
        }

        _position = position = position?.History == history && position.Stream == stream.Id
            ? position
            : await LoadAsync(stream, name, limit.Token);
        try
        {
            await foreach ((Booked booked, LogIndex index, DateTimeOffset? time) in stream.FollowAsync(position.Index, limit.Token))
            {
                Verify(position, booked, index, time);
                _position = position = position with { Count = booked.Place, Index = index };
            }
        }
        catch (LogCompactedException)
        {
            _position = null;
        }

        return client;
    });

    private async Task<Position> LoadAsync(IAppStream stream, string name, CancellationToken token)
    {
        (int history, StreamModel model) = (cluster.History, cluster.Model.Of(stream.Id, name));
        int least = model.MinCount;
        model.Read(await stream.WaitForCountAsync(0, token), least);
        least = model.MinCount;
        (int count, LogIndex index) = await stream.CountWithIndexAsync(token);
        model.Read(count, least);
        return new Position(history, name, stream.Id, count, index);
    }

    private void Verify(Position position, Booked booked, LogIndex index, DateTimeOffset? time)
    {
        ThrowUnless(booked.Place == position.Count + 1, "subscription has a gap", () => $"{booked} at {index} follows {position}");
        Booking? booking = cluster.Bookings.Of(booked.Number);
        bool isAsApplied = position.History != cluster.History || booking is null || (booking.Id.Index == index && booking.Now == time);
        ThrowUnless(isAsApplied, "wrong events", () => $"{booking} is delivered with {index} and {time:O}");
    }

    private sealed record Position(int History, string Name, StreamId Stream, int Count, LogIndex Index);
}
