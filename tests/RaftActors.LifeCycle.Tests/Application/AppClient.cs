using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Internal.Client.Codecs;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Application;

internal abstract class AppClient<TCommand>(IServiceProvider services) : IAppClient, IAppStream
    where TCommand : class
{
    // Some callers wait through a long fault, in which their member may have to find out what has become of their command.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private Task<RaftSession<TCommand, object?>>? _session;
    private int _calls;

    public StreamId Id => RaftStreamOptions.IdOf(IAppClient.Orders);

    private RaftStream<TCommand> Orders => services.GetRequiredService<RaftStream<TCommand>>();

    private RaftCatalog<TCommand> Catalog => services.GetRequiredService<RaftCatalog<TCommand>>();

    public async Task<IAppStream?> FindAsync(string name) =>
        name == IAppClient.Orders ? this : await Catalog.FindAsync(name) is { } found ? new TenantStream(this, found) : null;

    public async Task<StreamId> CreateAsync(string tenant) => (await Catalog.CreateAsync(tenant)).Id;

    public Task<bool> DeleteAsync(string tenant, bool isForced) =>
        isForced ? Catalog.ForceDeleteAsync(tenant) : Catalog.DeleteAsync(tenant);

    public async Task<Tenant[]> ListAsync() => [.. (await Catalog.ListAsync()).Select(s => new Tenant(s.Id, s.Name, s.Nodes, s.IsMoving))];

    public Task<int> ReturnAsync(long number, string key) => services.GetRequiredService<ActorSystem>()
        .GetRaftStream<TCommand>(IAppClient.Returns).ProposeOnceAsync(key, Make(CommandKind.Plain, number));

    public async Task<SessionGrant> OpenSessionAsync() => (await Orders.OpenSessionAsync()).Session.Grant;

    // Only the API of bytes takes a serial number.
    public async Task<int> ProposeAsync(SessionSerial serial, long number)
    {
        ObjectCodec codec = new((ExtendedActorSystem)services.GetRequiredService<ActorSystem>());
        byte[] command = codec.EncodeCommand(Make(CommandKind.Remind, number), Declared<TCommand>.Shape);
        return TypedAnswers.ResultOf<int>(codec, await Orders.Stream.ProposeAsync(command, new ProposeOptions { Session = serial }));
    }

    public Task HoldAsync(LogIndex after) => Orders.HoldLogAsync(IAppClient.Reader, after);

    public Task<(long[] Answer, LogIndex Index)> ReloadAsync() => Orders.QueryWithIndexAsync(new Entries());

    public Task<T> QueryAsync<T>(IQuery<T> query, ReadConsistency consistency, CancellationToken token) =>
        Orders.QueryAsync(query, consistency, token);

    public Task<(int Count, LogIndex Index)> CountWithIndexAsync(CancellationToken token) =>
        Orders.QueryWithIndexAsync(new EntryCount(), token);

    public Task<int> WaitForCountAsync(int least, CancellationToken token) =>
        Orders.WaitForAsync(new EntryCount(), count => count >= least, token);

    public IAsyncEnumerable<(Booked, LogIndex, DateTimeOffset?)> FollowAsync(LogIndex after, CancellationToken token) =>
        Orders.SubscribeAsync(after, token).Select(Unpack);

    public async Task<IReadOnlyList<IRaftEvent>> EventsOfAsync(long number, LogIndex after) =>
        (await Orders.SubscribeAsync(after).FirstAsync(applied => NumberOf(applied.Command) == number)).Events;

    public Task<int> ProposeAsync(CommandKind kind, long number, string? key, bool inSession, CancellationToken token) =>
        PlaceAsync(Id, kind, number, post => ProposeAsync(post, key, inSession, token), buy => ProposeAsync(buy, key, inSession, token));

    protected abstract ICommand<int> Make(CommandKind kind, long number);

    protected abstract ICommand<Receipt> MakeBuy(long number, int bytes, byte[] attachment);

    protected abstract long NumberOf(TCommand command);

    private (Booked, LogIndex, DateTimeOffset?) Unpack(AppliedCommand<TCommand> applied)
    {
        long number = NumberOf(applied.Command);
        return applied.Events.ToArray() is [Booked booked, .. var rest] && booked.Number == number
            && rest is [] or [Signed<Second.Clerk> or Attached]
            ? (booked, applied.Index, applied.Time)
            : throw new ViolationException("wrong events", $"of {number} at {applied.Index}");
    }

    private async Task<int> PlaceAsync(
        StreamId stream, CommandKind kind, long number, Func<ICommand<int>, Task<int>> propose, Func<ICommand<Receipt>, Task<Receipt>> buy)
    {
        IWitness? witness = services.GetRequiredService<Stalls>().Witness;
        witness?.OnSent(number);
        int place = await (kind is >= CommandKind.MediumResult and <= CommandKind.Rejected ? BuyAsync() : propose(Make(kind, number)));
        witness?.OnAcknowledged(stream, number, place);
        return place;

        async Task<int> BuyAsync()
        {
            int bytes = kind switch { CommandKind.LargeResult => 154_000, CommandKind.Rejected => -1, CommandKind.Secret => 0, _ => 2000 };
            int attached = kind switch { CommandKind.LargeCommand => 140_000, CommandKind.Secret => 2000, _ => 0 };
            Receipt receipt = await buy(MakeBuy(number, bytes, Receipt.TextOf(number, attached)));
            ViolationException.ThrowUnless(receipt.Text.SequenceEqual(Receipt.TextOf(number, bytes)), "false answer", () => $"to {number}");
            ViolationException.ThrowUnless($"{receipt.Terms}" == $"{Terms.Of(number)}", "a value is changed", () => $"in {number}");
            return receipt.Place;
        }
    }

    private async Task<T> ProposeAsync<T>(ICommand<T> command, string? key, bool inSession, CancellationToken token)
    {
        if (key is not null || !inSession)
        {
            TimeSpan? timeout = ++_calls % 3 == 0 ? Patience : null;
            return await (key is null ? Orders.ProposeAsync(command, timeout, token) : Orders.ProposeOnceAsync(key, command, null, token));
        }

        // A stream client has sessions of its own.
        if (++_calls % 2 == 0)
        {
            return await services.GetRequiredService<ActorRegistry>().Get<TCommand>().ProposeAsync(command, token);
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
            client.PlaceAsync(Id, kind, number, command => ProposeAsync(command, key, token), command => ProposeAsync(command, key, token));

        public Task<T> QueryAsync<T>(IQuery<T> query, ReadConsistency consistency, CancellationToken token) =>
            stream.QueryAsync(query, consistency, token);

        public Task<(int Count, LogIndex Index)> CountWithIndexAsync(CancellationToken token) =>
            stream.QueryWithIndexAsync(new EntryCount(), token);

        public Task<int> WaitForCountAsync(int least, CancellationToken token) =>
            stream.WaitForAsync(new EntryCount(), count => count >= least, token);

        public IAsyncEnumerable<(Booked, LogIndex, DateTimeOffset?)> FollowAsync(LogIndex after, CancellationToken token) =>
            stream.SubscribeAsync(after, token).Select(client.Unpack);

        public async Task<IReadOnlyList<IRaftEvent>> EventsOfAsync(long number, LogIndex after) =>
            (await stream.SubscribeAsync(after).FirstAsync(applied => client.NumberOf(applied.Command) == number)).Events;

        private Task<T> ProposeAsync<T>(ICommand<T> command, string? key, CancellationToken token) =>
            key is null ? stream.ProposeAsync(command, token) : stream.ProposeOnceAsync(key, command, token);
    }
}
