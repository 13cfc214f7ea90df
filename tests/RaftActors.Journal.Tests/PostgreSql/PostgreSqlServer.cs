using System.Globalization;
using Npgsql;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Journal.Tests.PostgreSql;

/// <summary>
/// A PostgreSQL server of the tests' own, on a free port of the loopback interface, its data in a temporary folder. Needs the server's programs
/// (Debian: package postgresql). PostgreSQL refuses to run as root, so root starts it as the user that the package makes.
/// </summary>
public sealed class PostgreSqlServer : IAsyncLifetime, IDisposable
{
    private const string PackagedUser = "postgres";

    private static readonly string? Programs = FindPrograms();

    private readonly string _directory = Path.Combine(Path.GetTempPath(), "raft-postgresql-" + Guid.NewGuid().ToString("N")[..8]);
    private readonly int _port = FreePort.Next();
    private TestProcess? _server;

    /// <summary>Why tests cannot have a server here; null when they can.</summary>
    public static string? Absence { get; } = Programs is null ? "PostgreSQL's programs are not installed here (Debian: apt-get install postgresql); its tests did not run." : null;

    /// <summary>Makes the data and starts the server.</summary>
    public async Task InitializeAsync()
    {
        if (Absence is not null)
        {
            return;
        }

        Directory.CreateDirectory(_directory);
        if (Environment.UserName == "root")
        {
            await RunAsync(new TestProgram("chown", PackagedUser, _directory));
        }

        await RunAsync(AsServer("initdb", "-D", Data, "-U", "raft", "-A", "trust", "-E", "UTF8", "--no-sync"));
        await StartAsync();
    }

    /// <summary>Starts the server and waits until it answers.</summary>
    /// <param name="settings">Of the server, as <c>name=value</c>.</param>
    public async Task StartAsync(params string[] settings)
    {
        _server?.Dispose();
        string[] given = [.. settings.SelectMany(s => new[] { "-c", s })];
        TestProgram program = AsServer(
            "postgres",
            [
                "-D", Data, "-p", $"{_port}", "-c", "listen_addresses=127.0.0.1", "-c", $"unix_socket_directories={_directory}",
                "-c", "logging_collector=on", .. given,
            ]);
        _server = program.Start();
        await Poll.RetryAsync(ConnectAsync, e => e is NpgsqlException);

        async Task<bool> ConnectAsync()
        {
            if (_server.HasExited)
            {
                // A killed process that is still in a sync keeps the shared memory, and no server starts until it has ended.
                Assert.Contains("shared memory block", (await _server.WaitAsync()).Errors, StringComparison.Ordinal);
                _server.Dispose();
                _server = program.Start();
            }

            await using NpgsqlConnection connection = new(Connection("postgres"));
            await connection.OpenAsync();
            return true;
        }
    }

    /// <summary>Kills every process of the server at once, as a loss of power would.</summary>
    public void Kill()
    {
        _server!.Dispose();
        File.Delete(Path.Combine(Data, "postmaster.pid"));
    }

    /// <summary>A new database, empty.</summary>
    /// <param name="folder">Where its tables are; null for the server's data.</param>
    /// <returns>Its connection string.</returns>
    public async Task<string> NewDatabaseAsync(string? folder = null)
    {
        string name = "t" + Guid.NewGuid().ToString("N");
        await using NpgsqlConnection connection = new(Connection("postgres"));
        await connection.OpenAsync();
        if (folder is not null)
        {
            if (Environment.UserName == "root")
            {
                await RunAsync(new TestProgram("chown", PackagedUser, folder));
            }

            await ExecuteAsync($"CREATE TABLESPACE {name} LOCATION '{folder}'");
        }

        await ExecuteAsync($"CREATE DATABASE {name}{(folder is null ? "" : $" TABLESPACE {name}")}");
        return Connection(name);

        async Task ExecuteAsync(string text)
        {
            await using NpgsqlCommand command = new(text, connection);
            await command.ExecuteNonQueryAsync();
        }
    }

    /// <inheritdoc/>
    public Task DisposeAsync()
    {
        Dispose();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _server?.Dispose();
        TemporaryFolder.Delete(_directory);
    }

    private string Data => Path.Combine(_directory, "data");

    private string Connection(string database) => $"Host=127.0.0.1;Port={_port};Username=raft;Database={database};Pooling=false";

    private static TestProgram AsServer(string program, params string[] arguments)
    {
        string[] asUser = Environment.UserName == "root"
            ? ["setpriv", "--reuid", PackagedUser, "--regid", PackagedUser, "--clear-groups", "--"]
            : [];
        return new TestProgram([.. asUser, Path.Combine(Programs!, program), .. arguments]);
    }

    private static async Task RunAsync(TestProgram program) => (await program.RunAsync()).MustBe(0);

    private static string? FindPrograms()
    {
        const string packaged = "/usr/lib/postgresql";
        IEnumerable<string> folders = Directory.Exists(packaged)
            ? Directory.GetDirectories(packaged).OrderByDescending(d => int.TryParse(Path.GetFileName(d), CultureInfo.InvariantCulture, out int v) ? v : 0).Select(d => Path.Combine(d, "bin"))
            : [];
        return folders.Concat((Environment.GetEnvironmentVariable("PATH") ?? string.Empty).Split(Path.PathSeparator))
            .FirstOrDefault(d => File.Exists(Path.Combine(d, "initdb")) && File.Exists(Path.Combine(d, "postgres")));
    }
}

/// <summary>A test that needs a server, and a disk that it may fill.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgreSqlSmallDiskFactAttribute : FactAttribute
{
    /// <summary>Looks whether both can be had.</summary>
    public PostgreSqlSmallDiskFactAttribute() => Skip = PostgreSqlServer.Absence ?? SmallDisk.Absence;
}

/// <summary>A test that needs a PostgreSQL server; where there is none it says so in one line.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgreSqlFactAttribute : FactAttribute
{
    /// <summary>Looks whether the programs are there.</summary>
    public PostgreSqlFactAttribute() => Skip = PostgreSqlServer.Absence;
}
