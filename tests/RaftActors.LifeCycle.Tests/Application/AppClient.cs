using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Application;

internal abstract class AppClient<TCommand>(IServiceProvider services) : IAppClient, IAppStream
    where TCommand : class
{
    private Task<RaftSession<TCommand, object?>>? _session;

    public StreamId Id => RaftStreamOptions.IdOf(IAppClient.Orders);

    private RaftStream<TCommand> Orders => services.GetRequiredService<RaftStream<TCommand>>();

    private RaftCatalog<TCommand> Catalog => services.GetRequiredService<RaftCatalog<TCommand>>();

    public async Task<IAppStream?> FindAsync(string name) =>
        name == IAppClient.Orders ? this : await Catalog.FindAsync(name) is { } found ? new TenantStream(this, found) : null;

    public async Task<StreamId> CreateAsync(string tenant) => (await Catalog.CreateAsync(tenant)).Id;

    public Task DeleteAsync(string tenant) => Catalog.DeleteAsync(tenant);

    public async Task<Tenant[]> ListAsync() => [.. (await Catalog.ListAsync()).Select(s => new Tenant(s.Id, s.Name, s.Nodes, s.IsMoving))];

    public async IAsyncEnumerable<(LogIndex Index, long Number)> SubscribeAsync(
        LogIndex after, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (AppliedCommand<TCommand> applied in Orders.SubscribeAsync(after, cancellationToken))
        {
            long number = NumberOf(applied.Command);
            ViolationException.ThrowUnless(
                applied.Events is [Booked booked] && booked.Number == number, "wrong events", () => $"of {number} at {applied.Index}");
            yield return (applied.Index, number);
        }
    }

    public Task HoldAsync(LogIndex after) => Orders.HoldLogAsync(IAppClient.Reader, after);

    public Task<(long[] Answer, LogIndex Index)> ReloadAsync() => Orders.QueryWithIndexAsync(new Entries());

    public Task<T> QueryAsync<T>(IQuery<T> query) => Orders.QueryAsync(query);

    public async Task<(int Before, Booked Next)> WatchAsync(CancellationToken cancellationToken)
    {
        (int count, LogIndex index) = await Orders.QueryWithIndexAsync(new EntryCount(), cancellationToken);
        await Orders.WaitForAsync(new EntryCount(), now => now > count, cancellationToken);
        return (count, (Booked)(await Orders.SubscribeAsync(index, cancellationToken).FirstAsync(cancellationToken)).Events[0]);
    }

    public async Task<int> ProposeAsync(CommandKind kind, long number, string? key, bool inSession)
    {
        ICommand<int> command = Make(kind, number);
        if (key is not null || !inSession)
        {
            return await (key is null ? Orders.ProposeAsync(command) : Orders.ProposeOnceAsync(key, command));
        }

        try
        {
            return await (await (_session ??= Orders.OpenSessionAsync())).ProposeAsync(command);
        }
        catch (Exception e) when (e is SessionNotOpenedException
            or ProposalFailedException { Answer: ProposalRefused { Code: RefusalCode.SessionExpired } })
        {
            _session = null;
            throw;
        }
    }

    protected abstract ICommand<int> Make(CommandKind kind, long number);

    protected abstract long NumberOf(TCommand command);

    private sealed class TenantStream(AppClient<TCommand> client, CatalogStream<TCommand> stream) : IAppStream
    {
        public StreamId Id => stream.Id;

        public Task<int> ProposeAsync(CommandKind kind, long number, string? key, bool inSession) =>
            key is null ? stream.ProposeAsync(client.Make(kind, number)) : stream.ProposeOnceAsync(key, client.Make(kind, number));

        public Task<T> QueryAsync<T>(IQuery<T> query) => stream.QueryAsync(query);

        public async Task<(int Before, Booked Next)> WatchAsync(CancellationToken cancellationToken)
        {
            (int count, LogIndex index) = await stream.QueryWithIndexAsync(new EntryCount(), cancellationToken);
            await stream.WaitForAsync(new EntryCount(), now => now > count, cancellationToken);
            return (count, (Booked)(await stream.SubscribeAsync(index, cancellationToken).FirstAsync(cancellationToken)).Events[0]);
        }
    }
}
