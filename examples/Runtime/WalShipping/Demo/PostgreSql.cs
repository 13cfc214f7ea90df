using System.Diagnostics;
using Npgsql;

namespace WalShipping.Demo;

/// <summary>A PostgreSQL server on this machine, from the programs that are installed here.</summary>
internal sealed class PostgreSql(string folder, string address) : IDisposable
{
    private const string PackagedUser = "postgres";

    private Process? _server;

    /// <summary>
    /// Where <c>initdb</c>, <c>postgres</c>, <c>pg_basebackup</c> and <c>pgbench</c> are; null when they are not installed.
    /// </summary>
    public static string? Programs { get; } = FindPrograms();

    public string Address => address;

    /// <summary>What the server writes about itself.</summary>
    public string Log => folder + ".log";

    private string ConnectionString =>
        $"Host=127.0.0.1;Port={Port};Username=postgres;Database=postgres;Maximum Pool Size=20;Timeout=3;Command Timeout=60";

    private string Port => address.Split(':')[1];

    /// <summary>Creates and starts a database. The members get the privileges that the README names, and no others.</summary>
    public async Task CreateAsync()
    {
        await PrepareFolderAsync();
        await RunAsync("initdb", "-D", folder, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-sync", "--wal-segsize=32");
        const string Settings = "wal_level = replica\nmax_wal_senders = 10\nsynchronous_commit = on\n";
        await File.AppendAllTextAsync(Path.Combine(folder, "postgresql.conf"), Settings);
        Start();
        await DoAsync($"CREATE ROLE raft LOGIN REPLICATION; {PrimaryAdmission.Grant}");
    }

    /// <summary>Copies the data of a running server, without the log that a start needs: that is in the archive.</summary>
    public async Task CopyFromAsync(PostgreSql server)
    {
        await PrepareFolderAsync();
        await RunAsync("pg_basebackup", "-h", "127.0.0.1", "-p", server.Port, "-U", "raft", "-D", folder, "-X", "none", "-c", "fast");
    }

    /// <summary>Starts a copy, lets it read everything that the archive has, and promotes it.</summary>
    public async Task RestoreAsync(string archive, params string[] settings)
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "recovery.signal"), "");
        Start(["-c", $"restore_command=cp \"{archive}/%f\" \"%p\"", .. settings]);
        while (await AskAsync<bool>("SELECT pg_is_in_recovery()"))
        {
            await Task.Delay(100);
        }
    }

    private void Start(params string[] settings)
    {
        ProcessStartInfo start = AsServer(
            "postgres", ["-D", folder, "-p", Port, "-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories=", .. settings]);
        start.RedirectStandardError = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardInput = true;
        _server = Process.Start(start)!;
        _ = KeepLogAsync(_server.StandardError);
        _ = _server.StandardOutput.ReadToEndAsync();
    }

    /// <summary>Every process of it at once, as a loss of power would.</summary>
    public void Kill()
    {
        if (_server is { HasExited: false })
        {
            _server.Kill(entireProcessTree: true);
            _server.WaitForExit();
        }
    }

    /// <summary>A connection for one statement or more; waits until the server takes it.</summary>
    public async Task<NpgsqlConnection> ConnectAsync()
    {
        for (long begun = Stopwatch.GetTimestamp(); ;)
        {
            NpgsqlConnection connection = new(ConnectionString);
            try
            {
                await connection.OpenAsync();
                return connection;
            }
            catch (NpgsqlException) when (Stopwatch.GetElapsedTime(begun) < TimeSpan.FromSeconds(60) && _server is { HasExited: false })
            {
                await connection.DisposeAsync();
                await Task.Delay(100);
            }
        }
    }

    public async Task DoAsync(string statement)
    {
        await using NpgsqlConnection connection = await ConnectAsync();
        await using NpgsqlCommand command = new(statement, connection);
        await command.ExecuteNonQueryAsync();
    }

    public async Task<T> AskAsync<T>(string question)
    {
        await using NpgsqlConnection connection = await ConnectAsync();
        await using NpgsqlCommand command = new(question, connection);
        return (T)(await command.ExecuteScalarAsync())!;
    }

    /// <summary>From now on a COMMIT waits for the stream.</summary>
    public async Task WaitForStreamAsync()
    {
        await DoAsync($"ALTER SYSTEM SET synchronous_standby_names = '{WalReceiver.StandbyName}'");
        await DoAsync("SELECT pg_reload_conf()");
        while (await AskAsync<long>("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'") == 0)
        {
            await Task.Delay(100);
        }
    }

    /// <summary>PostgreSQL's own load generator.</summary>
    public Task BenchAsync(params string[] arguments) =>
        RunAsync("pgbench", ["-h", "127.0.0.1", "-p", Port, "-U", "postgres", .. arguments, "postgres"]);

    public void Dispose()
    {
        Kill();
        _server?.Dispose();
    }

    private async Task KeepLogAsync(StreamReader output)
    {
        await using StreamWriter log = new(Log, append: true) { AutoFlush = true };
        while (await output.ReadLineAsync() is { } line)
        {
            await log.WriteLineAsync(line);
        }
    }

    private async Task PrepareFolderAsync()
    {
        Directory.CreateDirectory(folder);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }

        if (Environment.UserName == "root")
        {
            // PostgreSQL does not run as root, so it gets the user that its package makes.
            await RunAsync(new ProcessStartInfo("chown", [PackagedUser, folder]));
        }
    }

    private static Task RunAsync(string program, params string[] arguments) => RunAsync(AsServer(program, arguments));

    private static async Task RunAsync(ProcessStartInfo start)
    {
        start.RedirectStandardError = true;
        start.RedirectStandardOutput = true;
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        string errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException($"{start.FileName} {string.Join(' ', start.ArgumentList)} failed: {errors}{await output}");
        }
    }

    private static ProcessStartInfo AsServer(string program, string[] arguments)
    {
        string path = Path.Combine(Programs!, program);
        string[] command = Environment.UserName == "root"
            ? ["setpriv", "--reuid", PackagedUser, "--regid", PackagedUser, "--clear-groups", "--", path, .. arguments]
            : [path, .. arguments];
        return new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = "/" };
    }

    private static string? FindPrograms()
    {
        const string Packaged = "/usr/lib/postgresql";
        IEnumerable<string> folders = Directory.Exists(Packaged)
            ? Directory.GetDirectories(Packaged)
                .OrderByDescending(d => int.TryParse(Path.GetFileName(d), out int version) ? version : 0)
                .Select(d => Path.Combine(d, "bin"))
            : [];
        return folders.Concat((Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator))
            .FirstOrDefault(d => File.Exists(Path.Combine(d, "initdb")) && File.Exists(Path.Combine(d, "pg_basebackup")));
    }
}
