using BenchmarkDotNet.Attributes;
using RaftActors.Journal;
using RaftActors.Journal.Wal;

namespace RaftActors.Bench.Micro;

/// <summary>The write-ahead log without Akka.Persistence. Times are for one event of 128 bytes.</summary>
[MemoryDiagnoser]
public class WriteAheadLogBenchmarks
{
    private const int Writers = 64;
    private const int Batch = 1000;
    private const int Stored = 100 * Batch;

    private readonly byte[] _payload = new byte[128];
    private readonly long[] _last = new long[Writers];
    private WalSettings _settings = null!;
    private WriteAheadLog _log = null!;

    [GlobalSetup]
    public async Task Setup()
    {
        _settings = new WalSettings { Directory = Directory.CreateTempSubdirectory("raftactors-benchmarks-").FullName };
        _log = await WriteAheadLog.OpenAsync(_settings);
        while (_last[0] < Stored)
        {
            await AppendAsync(0, Batch);
        }
    }

    [GlobalCleanup]
    public async Task Cleanup()
    {
        await _log.DisposeAsync();
        Directory.Delete(_settings.Directory, recursive: true);
    }

    [Benchmark]
    public Task OneWriter() => AppendAsync(0, 1);

    [Benchmark(OperationsPerInvoke = Writers)]
    public Task ManyWriters() => Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => AppendAsync(writer, 1)));

    [Benchmark(OperationsPerInvoke = Batch)]
    public Task AtomicWrite() => AppendAsync(0, Batch);

    [Benchmark(OperationsPerInvoke = Stored)]
    public Task Read() => _log.ReadAsync("id-0", 1, Stored, Stored, _ => { });

    [Benchmark(OperationsPerInvoke = Stored)]
    public async Task Reopen()
    {
        await _log.DisposeAsync();
        _log = await WriteAheadLog.OpenAsync(_settings);
    }

    private Task AppendAsync(int writer, int events) => _log.AppendAsync(
        $"id-{writer}",
        [[.. Enumerable.Range(0, events).Select(_ => new EventToWrite(++_last[writer], 1, "manifest", "", "writer", 0, _payload))]]);
}
