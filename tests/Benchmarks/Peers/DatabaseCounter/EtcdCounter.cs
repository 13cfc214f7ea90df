using System.Globalization;
using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Mvccpb;

namespace Peers;

/// <summary>
/// etcd cannot add, so an addition is a compare-and-swap. Requests take turns and the last total is remembered: unless another process
/// has changed it, a request is then one round trip, and none is repeated.
/// </summary>
internal sealed class EtcdCounter(string member) : ICounter
{
    private static readonly ByteString Total = ByteString.CopyFromUtf8("total");
    private static readonly ByteString Amounts = ByteString.CopyFromUtf8("amounts");

    private readonly EtcdClient _etcd = new(member, configureChannelOptions: options => options.Credentials = ChannelCredentials.Insecure);
    private readonly SemaphoreSlim _turn = new(1);
    private (long Total, long Revision) _known;

    public async Task<long> AddAsync(long amount)
    {
        await _turn.WaitAsync();
        try
        {
            while (true)
            {
                long total = _known.Total + amount;
                TxnResponse response = await _etcd.TransactionAsync(new TxnRequest
                {
                    Compare = { new Compare { Key = Total, Target = Compare.Types.CompareTarget.Mod, ModRevision = _known.Revision } },
                    Success = { new RequestOp { RequestPut = Put(Total, total) } },
                    Failure = { new RequestOp { RequestRange = new RangeRequest { Key = Total } } },
                });
                if (response.Succeeded)
                {
                    _known = (total, response.Header.Revision);
                    return total;
                }

                KeyValue current = response.Responses[0].ResponseRange.Kvs[0];
                _known = (NumberOf(current), current.ModRevision);
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    public async Task<long> TotalAsync() => await GetAsync(Total) is { } total ? NumberOf(total) : 0;

    // The history of the key is the list of amounts.
    public async Task<long> AppendAsync(long amount) => (await _etcd.PutAsync(Put(Amounts, amount))).Header.Revision;

    public async Task<long> AppendedAsync() => (await GetAsync(Amounts))?.Version ?? 0;

    public void Dispose()
    {
        _etcd.Dispose();
        _turn.Dispose();
    }

    private static PutRequest Put(ByteString key, long number) =>
        new() { Key = key, Value = ByteString.CopyFromUtf8(number.ToString(CultureInfo.InvariantCulture)) };

    private static long NumberOf(KeyValue entry) => long.Parse(entry.Value.Span, CultureInfo.InvariantCulture);

    private async Task<KeyValue?> GetAsync(ByteString key) => (await _etcd.GetAsync(new RangeRequest { Key = key })).Kvs.FirstOrDefault();
}
