using System.Collections.Concurrent;
using Npgsql;

namespace WalShipping.Demo;

/// <summary>Clients that insert rows, and what they were told is committed.</summary>
internal sealed class Ledger
{
    private readonly ConcurrentDictionary<long, bool> _acknowledged = new();
    private long _next;

    public int Acknowledged => _acknowledged.Count;

    /// <summary>Each client inserts one row after the other until it is stopped or the server is gone.</summary>
    public Task FillAsync(PostgreSql server, int clients, CancellationToken stop) => Task.WhenAll(
        Enumerable.Range(0, clients).Select(async _ =>
    {
        try
        {
            await using NpgsqlConnection connection = await server.ConnectAsync();
            await using NpgsqlCommand insert = new("INSERT INTO ledger VALUES ($1)", connection)
            {
                Parameters = { new NpgsqlParameter<long>() },
            };
            while (!stop.IsCancellationRequested)
            {
                long row = Interlocked.Increment(ref _next);
                ((NpgsqlParameter<long>)insert.Parameters[0]).TypedValue = row;
                await insert.ExecuteNonQueryAsync(CancellationToken.None);
                _acknowledged[row] = true;
            }
        }
        catch (NpgsqlException)
        {
            // The server is gone; the last row may be there or not.
        }
    }));

    /// <summary>How many rows the server lacks although a client was told that they are committed.</summary>
    public async Task<int> MissingAsync(PostgreSql server)
    {
        HashSet<long> rows = [];
        await using NpgsqlConnection connection = await server.ConnectAsync();
        await using NpgsqlCommand select = new("SELECT id FROM ledger", connection);
        await using NpgsqlDataReader reader = await select.ExecuteReaderAsync();
        while (await reader.ReadAsync())
        {
            rows.Add(reader.GetInt64(0));
        }

        return _acknowledged.Keys.Count(id => !rows.Contains(id));
    }
}
