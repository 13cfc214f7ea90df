namespace RaftActors.LifeCycle.Tests.Application;

internal sealed record Tenant(StreamId Id, string Name, IReadOnlyList<NodeId> Nodes, bool IsMoving);

/// <summary>One stream as a node of either build uses it.</summary>
internal interface IAppStream
{
    StreamId Id { get; }

    /// <summary>With a key the command may be repeated. Without one, a tenant always uses a session, and the declared stream may.</summary>
    Task<int> ProposeAsync(CommandKind kind, long number, string? key, bool inSession, CancellationToken token = default);

    Task<T> QueryAsync<T>(IQuery<T> query, ReadConsistency consistency = default, CancellationToken token = default);

    Task<(int Count, LogIndex Index)> CountWithIndexAsync(CancellationToken token);

    Task<int> WaitForCountAsync(int least, CancellationToken token);

    IAsyncEnumerable<(Booked Event, LogIndex Index, DateTimeOffset? Time)> FollowAsync(LogIndex after, CancellationToken token);

    /// <summary>Waits until the list is longer than it is now, and returns that length and the first event after it.</summary>
    async Task<(int Before, Booked Next)> WatchAsync(CancellationToken token)
    {
        (int count, LogIndex index) = await CountWithIndexAsync(token);
        await WaitForCountAsync(count + 1, token);
        return (count, await FollowAsync(index, token).Select(applied => applied.Event).FirstOrDefaultAsync(token)
            ?? throw new RaftActorsException("The subscription has ended with its stream."));
    }

    /// <summary>The events of the command with this number, which was applied after that index.</summary>
    Task<IReadOnlyList<IRaftEvent>> EventsOfAsync(long number, LogIndex after);
}

/// <summary>What the endpoints of a node of either build offer.</summary>
internal interface IAppClient
{
    const string Orders = "orders";
    const string Returns = "returns";
    const string Catalog = "tenants";
    const string Reader = "outbox";

    static string FullNameOf(string name) => name is Orders or Tally.Name ? name : $"{Catalog}/{name}";

    static bool IsTenant(string fullName) => fullName.Contains('/', StringComparison.Ordinal);

    /// <summary>The declared stream, or a tenant; null if there is none of that name.</summary>
    Task<IAppStream?> FindAsync(string name);

    Task<StreamId> CreateAsync(string tenant);

    Task<bool> DeleteAsync(string tenant, bool isForced = false);

    Task<Tenant[]> ListAsync();

    /// <summary>A command to the stream that a later build has added.</summary>
    Task<int> ReturnAsync(long number, string key);

    /// <summary>Opens a session of the declared stream for <see cref="ProposeAsync"/>, which any node may use.</summary>
    Task<SessionGrant> OpenSessionAsync();

    Task<int> ProposeAsync(SessionSerial serial, long number);

    Task HoldAsync(LogIndex after);

    Task<(long[] Answer, LogIndex Index)> ReloadAsync();
}
