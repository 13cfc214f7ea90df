using System.Threading.Channels;
using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;
using Npgsql.Replication;
using Npgsql.Replication.Internal;
using NpgsqlTypes;
using RaftActors.Hosting;

namespace WalShipping;

/// <summary>
/// While this member leads, it is PostgreSQL's synchronous standby: it takes the log from the primary, puts it into the stream, and
/// confirms to the primary only what the stream has committed. So a client's COMMIT returns when a majority has it on disk.
/// </summary>
internal sealed partial class WalReceiver(IServiceProvider services, IConfiguration configuration, ILogger<WalReceiver> log)
{
    /// <summary>What <c>synchronous_standby_names</c> has to name.</summary>
    public const string StandbyName = "raft";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly string[] _primaries = (configuration["Primaries"] ?? "").Split(
        ',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    private CancellationTokenSource _leading = new();

    /// <summary>This member leads from now on.</summary>
    public void Begin(Term term, WalArchive archive)
    {
        _leading = new CancellationTokenSource();
        CancellationToken ended = _leading.Token;
        _ = Task.Run(() => RunAsync(term, archive, ended), CancellationToken.None);
    }

    /// <summary>It does not lead any more.</summary>
    public void End() => _leading.Cancel();

    private async Task RunAsync(Term term, WalArchive archive, CancellationToken ended)
    {
        Dictionary<string, (string Reason, ArchivePosition At)> reported = [];
        while (!ended.IsCancellationRequested)
        {
            foreach (string primary in _primaries)
            {
                try
                {
                    await ReceiveAsync(primary, term, archive, ended);
                }
                catch (Exception e)
                {
                    // Commits hang meanwhile, so every cause is logged, but not again at each attempt.
                    if (!ended.IsCancellationRequested && reported.GetValueOrDefault(primary) != (e.Message, archive.Position))
                    {
                        reported[primary] = (e.Message, archive.Position);
                        bool needsOperator = e is InvalidDataException or PostgresException { IsTransient: false };
                        LogBreak(needsOperator ? LogLevel.Error : LogLevel.Warning, primary, e.Message);
                    }
                }
            }

            await Task.Delay(Pause, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ReceiveAsync(string primary, Term term, WalArchive archive, CancellationToken ended)
    {
        string[] address = primary.Split(':');
        string server = $"Host={address[0]};Port={address[1]};Username=raft;Application Name={StandbyName}";
        await using PhysicalReplicationConnection connection = new(server);
        await connection.Open(ended);
        if (await connection.Show("in_hot_standby", ended) == "on")
        {
            return;
        }

        ReplicationSystemIdentification state = await connection.IdentifySystem(ended);
        RaftStream stream = services.GetRequiredService<ActorSystem>().GetRaftStream(ShippingNode.Stream);
        PrimaryAdmission admission = new(server, archive, record => ProposeAsync(stream, record.Encode(), term));
        NpgsqlLogSequenceNumber start = new(await admission.AdmitAsync(state, ended));
        if (!await admission.CanReadHistoryAsync(ended))
        {
            LogMissingGrant(primary, PrimaryAdmission.Grant);
        }

        PhysicalReplicationSlot slot = await SlotAsync(connection, ended);
        LogReceives(primary, state.Timeline, start);
        using CancellationTokenSource broken = CancellationTokenSource.CreateLinkedTokenSource(ended);
        Channel<Proposed> proposed = Channel.CreateBounded<Proposed>(256);
        Task confirming = ConfirmAsync(connection, proposed.Reader, broken);
        try
        {
            await foreach (XLogDataMessage message in connection.StartReplication(slot, start, broken.Token, state.Timeline))
            {
                (byte[] entry, Memory<byte> payload) =
                    WalRecord.Prepare(WalRecordKind.Wal, state.Timeline, (ulong)message.WalStart, (int)message.Data.Length);
                await message.Data.ReadExactlyAsync(payload, broken.Token);

                // In order, without waiting for each: the stream keeps the order of one caller.
                ulong end = (ulong)message.WalStart + (ulong)payload.Length;
                await proposed.Writer.WriteAsync(new Proposed(end, ProposeAsync(stream, entry, term)), broken.Token);
            }
        }
        finally
        {
            proposed.Writer.Complete();
            await broken.CancelAsync();
            await confirming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Tells the primary how far its log is committed; its clients wait for that.</summary>
    private static async Task ConfirmAsync(
        PhysicalReplicationConnection connection, ChannelReader<Proposed> proposed, CancellationTokenSource broken)
    {
        try
        {
            await foreach (Proposed next in proposed.ReadAllAsync(broken.Token))
            {
                if (!await next.IsTaken)
                {
                    break;
                }

                connection.SetReplicationStatus(new NpgsqlLogSequenceNumber(next.End));
                if (!proposed.TryPeek(out Proposed another) || !another.IsTaken.IsCompleted)
                {
                    await connection.SendStatusUpdate(broken.Token);
                }
            }
        }
        finally
        {
            await broken.CancelAsync();
        }
    }

    // Only for this term: what another leader has committed meanwhile may end somewhere else.
    private static async Task<bool> ProposeAsync(RaftStream stream, byte[] entry, Term term) =>
        await stream.ProposeAsync(entry, new ProposeOptions { Forward = false, ExpectedTerm = term }) is ProposalCommitted committed
        && committed.Result.Span[0] == 1;

    /// <summary>The server keeps what no leader has taken yet.</summary>
    private static async Task<PhysicalReplicationSlot> SlotAsync(PhysicalReplicationConnection connection, CancellationToken ended)
    {
        try
        {
            return await connection.CreateReplicationSlot(StandbyName, reserveWal: true, cancellationToken: ended);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.DuplicateObject)
        {
            return new PhysicalReplicationSlot(StandbyName);
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "receives WAL from {Primary}, timeline {Timeline}, from {Position} on")]
    private partial void LogReceives(string primary, uint timeline, NpgsqlLogSequenceNumber position);

    [LoggerMessage(Message = "no WAL is accepted from {Primary}: {Reason}")]
    private partial void LogBreak(LogLevel level, string primary, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "commits will hang after a promotion. On {Primary}, database postgres, run: {Grant}")]
    private partial void LogMissingGrant(string primary, string grant);

    private readonly record struct Proposed(ulong End, Task<bool> IsTaken);
}
