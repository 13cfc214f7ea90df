using System.Runtime.CompilerServices;
using Akka.Actor;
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

    public Task<bool> DeleteAsync(string tenant, bool isForced) =>
        isForced ? Catalog.ForceDeleteAsync(tenant) : Catalog.DeleteAsync(tenant);

    public async Task<Tenant[]> ListAsync() => [.. (await Catalog.ListAsync()).Select(s => new Tenant(s.Id, s.Name, s.Nodes, s.IsMoving))];

    public async IAsyncEnumerable<(LogIndex Index, long Number)> SubscribeAsync(
        LogIndex after, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (AppliedCommand<TCommand> applied in Orders.SubscribeAsync(after, cancellationToken))
        {
            long number = NumberOf(applied.Command);
            ViolationException.ThrowUnless(
                applied.Events.ToArray() is [Booked booked, .. var rest] && booked.Number == number && rest is [] or [Signed<Second.Clerk>],
                "wrong events",
                () => $"of {number} at {applied.Index}");
            yield return (applied.Index, number);
        }
    }

    public Task<int> ReturnAsync(long number, string key) => services.GetRequiredService<ActorSystem>()
        .GetRaftStream<TCommand>(IAppClient.Returns).ProposeOnceAsync(key, Make(CommandKind.Plain, number));

    public Task HoldAsync(LogIndex after) => Orders.HoldLogAsync(IAppClient.Reader, after);

    public Task<(long[] Answer, LogIndex Index)> ReloadAsync() => Orders.QueryWithIndexAsync(new Entries());

    public Task<T> QueryAsync<T>(IQuery<T> query, ReadConsistency consistency, CancellationToken token) =>
        Orders.QueryAsync(query, consistency, token);

    public async Task<(int Before, Booked Next)> WatchAsync(CancellationToken cancellationToken)
    {
        (int count, LogIndex index) = await Orders.QueryWithIndexAsync(new EntryCount(), cancellationToken);
        await Orders.WaitForAsync(new EntryCount(), now => now > count, cancellationToken);
        return (count, await FirstEventAsync(Orders.SubscribeAsync(index, cancellationToken)));
    }

    public async Task<IReadOnlyList<IRaftEvent>> EventsOfAsync(long number, LogIndex after) =>
        (await Orders.SubscribeAsync(after).FirstAsync(applied => NumberOf(applied.Command) == number)).Events;

    public Task<int> ProposeAsync(CommandKind kind, long number, string? key, bool inSession, CancellationToken token) =>
        PlaceAsync(kind, number, post => ProposeAsync(post, key, inSession, token), buy => ProposeAsync(buy, key, inSession, token));

    protected abstract ICommand<int> Make(CommandKind kind, long number);

    protected abstract ICommand<Receipt> MakeBuy(long number, int bytes, byte[] attachment);

    protected abstract long NumberOf(TCommand command);

    private static async Task<Booked> FirstEventAsync(IAsyncEnumerable<AppliedCommand<TCommand>> subscription) =>
        await subscription.Select(applied => (Booked)applied.Events[0]).FirstOrDefaultAsync()
        ?? throw new RaftActorsException("The subscription has ended with its stream.");

    private async Task<int> PlaceAsync(
        CommandKind kind, long number, Func<ICommand<int>, Task<int>> propose, Func<ICommand<Receipt>, Task<Receipt>> buy)
    {
        if (kind is not (CommandKind.MediumResult or CommandKind.LargeResult or CommandKind.LargeCommand or CommandKind.Rejected))
        {
            return await propose(Make(kind, number));
        }

        int bytes = kind switch { CommandKind.LargeResult => 154_000, CommandKind.Rejected => -1, _ => 2000 };
        Receipt receipt = await buy(MakeBuy(number, bytes, Receipt.TextOf(number, kind == CommandKind.LargeCommand ? 140_000 : 0)));
        ViolationException.ThrowUnless(receipt.Text.SequenceEqual(Receipt.TextOf(number, bytes)), "false answer", () => $"to {number}");
        return receipt.Place;
    }

    private async Task<T> ProposeAsync<T>(ICommand<T> command, string? key, bool inSession, CancellationToken token)
    {
        if (key is not null || !inSession)
        {
            return await (key is null ? Orders.ProposeAsync(command, null, token) : Orders.ProposeOnceAsync(key, command, null, token));
        }

        try
        {
            return await (await (_session ??= Orders.OpenSessionAsync(null, CancellationToken.None))).ProposeAsync(command, null, token);
        }
        catch (Exception e) when (e is SessionNotOpenedException
            or ProposalFailedException { Answer: ProposalRefused { Code: RefusalCode.SessionExpired } })
        {
            _session = null;
            throw;
        }
    }

    private sealed class TenantStream(AppClient<TCommand> client, CatalogStream<TCommand> stream) : IAppStream
    {
        public StreamId Id => stream.Id;

        public Task<int> ProposeAsync(CommandKind kind, long number, string? key, bool inSession, CancellationToken token) =>
            client.PlaceAsync(kind, number, command => ProposeAsync(command, key, token), command => ProposeAsync(command, key, token));

        public Task<T> QueryAsync<T>(IQuery<T> query, ReadConsistency consistency, CancellationToken token) =>
            stream.QueryAsync(query, consistency, token);

        public async Task<(int Before, Booked Next)> WatchAsync(CancellationToken cancellationToken)
        {
            (int count, LogIndex index) = await stream.QueryWithIndexAsync(new EntryCount(), cancellationToken);
            await stream.WaitForAsync(new EntryCount(), now => now > count, cancellationToken);
            return (count, await FirstEventAsync(stream.SubscribeAsync(index, cancellationToken)));
        }

        public async Task<IReadOnlyList<IRaftEvent>> EventsOfAsync(long number, LogIndex after) =>
            (await stream.SubscribeAsync(after).FirstAsync(applied => client.NumberOf(applied.Command) == number)).Events;

        private Task<T> ProposeAsync<T>(ICommand<T> command, string? key, CancellationToken token) =>
            key is null ? stream.ProposeAsync(command, token) : stream.ProposeOnceAsync(key, command, token);
    }
}
