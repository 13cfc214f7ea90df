using System.Collections.Concurrent;
using System.Diagnostics;
using System.Security.Cryptography;
using Examples.Shared;

namespace WalShipping.Demo;

/// <summary>
/// A PostgreSQL server ships its log into the stream under load. The member that receives it is killed, then the server itself; a copy is
/// restored from the archive of another member, has every row that a client was told is committed, and is the new primary.
/// Another database and a copy that was promoted too early are refused.
/// </summary>
internal sealed class ShippingDemo : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Demonstration _scene;
    private readonly PostgreSql _first;
    private readonly PostgreSql _second;
    private readonly PostgreSql _stale;
    private readonly PostgreSql _foreign;
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly string[] _addresses;
    private readonly NodeProcess[] _nodes = new NodeProcess[3];
    private readonly SemaphoreSlim _changed = new(0);
    private volatile NodeProcess? _receiver;

    private ShippingDemo(Demonstration scene)
    {
        _scene = scene;
        string[] free = Demonstration.FreeAddresses(7);
        _addresses = free[4..];
        _first = new PostgreSql(Path.Combine(scene.Folder, "first"), free[0]);
        _second = new PostgreSql(Path.Combine(scene.Folder, "second"), free[1]);
        _stale = new PostgreSql(Path.Combine(scene.Folder, "stale"), free[2]);
        _foreign = new PostgreSql(Path.Combine(scene.Folder, "foreign"), free[3]);
    }

    private PostgreSql[] Servers => [_first, _second, _stale, _foreign];

    public static async Task<int> RunAsync(string[] args)
    {
        if (PostgreSql.Programs is null)
        {
            await Console.Error.WriteLineAsync("PostgreSQL's programs are not installed here (Debian: apt-get install postgresql).");
            return 2;
        }

        return await Demonstration.RunAsync("wal-shipping", args, async scene =>
        {
            using ShippingDemo demo = new(scene);
            return await demo.RunAsync();
        });
    }

    public void Dispose()
    {
        foreach (NodeProcess? node in _nodes)
        {
            node?.Dispose();
        }

        Array.ForEach(Servers, server => server.Dispose());
        _changed.Dispose();
    }

    private async Task<int> RunAsync()
    {
        _scene.Say($"a PostgreSQL server ({PostgreSql.Programs}) and three members start");
        await _first.CreateAsync();
        await _first.DoAsync("CREATE TABLE ledger (id bigint PRIMARY KEY)");
        for (int id = 1; id <= 3; id++)
        {
            StartNode(id);
        }

        await ReceivedByAsync(null);
        await _stale.CopyFromAsync(_first);
        await _second.CopyFromAsync(_first);
        await _first.WaitForStreamAsync();
        _scene.Say($"member {_receiver!.Id} receives the log; a COMMIT returns when a majority has it on disk");

        Ledger ledger = new();
        using CancellationTokenSource stop = new();
        await _first.BenchAsync("-i", "-q");
        Task bench = _first.BenchAsync("-c", "2", "-T", "3600").ContinueWith(_ => { }, TaskScheduler.Default);
        Task clients = ledger.FillAsync(_first, 4, stop.Token);
        await Task.Delay(_scene.Load);
        _scene.Say($"{ledger.Acknowledged} rows are committed beside pgbench");

        NodeProcess gone = _receiver;
        gone.Kill();
        int before = ledger.Acknowledged;
        await ReceivedByAsync(gone);
        await Task.Delay(_scene.Load);
        _scene.Say($"kill -9 of member {gone.Id}: member {_receiver.Id} goes on; {ledger.Acknowledged - before} rows more");

        _first.Kill();
        await Task.WhenAll(clients, bench);
        NodeProcess other = _nodes.First(n => n != gone && n != _receiver);
        _scene.Say($"kill -9 of the server, with {ledger.Acknowledged} rows committed");
        await _foreign.CreateAsync();
        _scene.Say($"another database is refused: {await RefusalOfAsync(_foreign)}");
        await _stale.RestoreAsync(other.Archive, "-c", "recovery_target=immediate", "-c", "recovery_target_action=promote");
        _scene.Say($"a copy that was promoted too early is refused: {await RefusalOfAsync(_stale)}");

        await CompareAsync([.. _nodes.Where(n => n != gone)]);
        _scene.Say($"the copy is restored from the archive of member {other.Id}");
        await _second.RestoreAsync(other.Archive);
        int missing = await ledger.MissingAsync(_second);
        _scene.Say($"the copy is the primary now; {missing} of {ledger.Acknowledged} rows are missing");

        StartNode(gone.Id);
        await _second.WaitForStreamAsync();
        before = ledger.Acknowledged;
        clients = ledger.FillAsync(_second, 4, stop.Token);
        await Task.Delay(_scene.Load);
        await stop.CancelAsync();
        await clients;
        missing += await ledger.MissingAsync(_second);
        _scene.Say($"the stream goes on with it: {ledger.Acknowledged - before} rows more, {missing} missing");
        _scene.Say($"the archives of all members are the same: {await CompareAsync(_nodes)} files");
        return missing;
    }

    private void StartNode(int id) =>
        _nodes[id - 1] = new NodeProcess(id, _addresses, _scene.Folder, string.Join(',', Servers.Select(s => s.Address)), (node, line) =>
        {
            if (line.Contains("receives WAL", StringComparison.Ordinal))
            {
                _receiver = node;
                _changed.Release();
            }
            else if (line.StartsWith("fail:", StringComparison.Ordinal))
            {
                _errors.Enqueue(line);
                _changed.Release();
            }
        });

    private async Task<string> RefusalOfAsync(PostgreSql server)
    {
        string prefix = $"{server.Address}: ";
        string? line;
        while ((line = _errors.FirstOrDefault(error => error.Contains(prefix + "its ", StringComparison.Ordinal))) is null)
        {
            if (!await _changed.WaitAsync(Patience))
            {
                throw new TimeoutException($"No member has refused the server at {server.Address}.");
            }
        }

        return line.Split(prefix)[1];
    }

    private async Task ReceivedByAsync(NodeProcess? otherThan)
    {
        while (_receiver == otherThan)
        {
            if (!await _changed.WaitAsync(Patience))
            {
                throw new TimeoutException("No member receives the server's log.");
            }
        }
    }

    /// <summary>Waits until all have the same files, and counts them.</summary>
    private static async Task<int> CompareAsync(NodeProcess[] nodes)
    {
        for (long begun = Stopwatch.GetTimestamp(); ; await Task.Delay(200))
        {
            string[][] all =
                [.. nodes.Select(n => Directory.GetFiles(n.Archive).Order(StringComparer.Ordinal).Select(Describe).ToArray())];
            if (all.All(files => files.SequenceEqual(all[0])))
            {
                return all[0].Length;
            }

            if (Stopwatch.GetElapsedTime(begun) > Patience)
            {
                throw new InvalidOperationException("The archives of the members differ.");
            }
        }

        static string Describe(string file)
        {
            using FileStream content = new(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            return $"{Path.GetFileName(file)} {Convert.ToHexString(SHA256.HashData(content))}";
        }
    }
}
