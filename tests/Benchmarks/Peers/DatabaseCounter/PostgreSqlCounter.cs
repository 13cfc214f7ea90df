using Npgsql;

namespace Peers;

/// <summary>Pooled connections and prepared statements. A request is one statement, and one round trip.</summary>
internal sealed class PostgreSqlCounter(NpgsqlDataSource database) : ICounter
{
    public static async Task<PostgreSqlCounter> CreateAsync(string connectionString)
    {
        NpgsqlDataSource database = NpgsqlDataSource.Create(new NpgsqlConnectionStringBuilder(connectionString)
        {
            MaxPoolSize = 64,
            MaxAutoPrepare = 10,
            NoResetOnClose = true,
        });
        await using NpgsqlCommand create = database.CreateCommand("""
            CREATE TABLE counter AS SELECT 0::bigint AS total;
            CREATE TABLE amounts (id bigserial PRIMARY KEY, amount bigint NOT NULL)
            """);
        await create.ExecuteNonQueryAsync();
        return new PostgreSqlCounter(database);
    }

    public Task<long> AddAsync(long amount) => RunAsync("UPDATE counter SET total = total + $1 RETURNING total", amount);

    public Task<long> TotalAsync() => RunAsync("SELECT total FROM counter");

    public Task<long> AppendAsync(long amount) => RunAsync("INSERT INTO amounts (amount) VALUES ($1) RETURNING id", amount);

    public Task<long> AppendedAsync() => RunAsync("SELECT count(*) FROM amounts");

    public void Dispose() => database.Dispose();

    private async Task<long> RunAsync(string sql, long? amount = null)
    {
        await using NpgsqlCommand command = database.CreateCommand(sql);
        if (amount is { } value)
        {
            command.Parameters.Add(new NpgsqlParameter<long> { TypedValue = value });
        }

        return (long)(await command.ExecuteScalarAsync())!;
    }
}
