using System.Diagnostics;
using RaftActors.Bench.Backups;
using RaftActors.Internal.Operations.PointInTime;

if (args is not [var work])
{
    await Console.Error.WriteLineAsync("Pass a folder with 1 GB of free space. A second run uses the files of the first.");
    return 2;
}

const int Rounds = 3;
long end = new DateTimeOffset(2026, 12, 31, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
string backups = Path.GetFullPath(Path.Combine(work, "backups")), data = Path.Combine(work, "data");
string settings = Path.Combine(work, "appsettings.json");
if (!Directory.Exists(backups))
{
    await Console.Error.WriteLineAsync("Writing a week of files.");
    Console.WriteLine($"{await new WeekOfFiles(backups, end).WriteAsync()} log files");
}

await File.WriteAllTextAsync(settings, """{ "Raft": { "NodeId": 1, "Nodes": { "1": "localhost:4001" } } }""");
await MeasureAsync("list the periods", null, "backup", "--list", backups);
await MeasureAsync("list the commands around a moment", null, "backup", "--list", backups, "--around", Moments.Text(end - WeekOfFiles.Day));
foreach (int hours in (int[])[1, 12, 23])
{
    string until = Moments.Text(end - (3 * WeekOfFiles.Day) + (hours * 3_600_000));
    await MeasureAsync(
        $"plan and verify a restore, {hours} h after a whole backup",
        "Restoring ",
        "restore", "--from", backups, "--until", until, "--config", settings, "--data-path", data, "--as", "rehearsal");
}

return 0;

// From the start of the tool until it ends, or prints a line that begins so.
async Task MeasureAsync(string what, string? line, params string[] arguments)
{
    List<double> seconds = [];
    for (int round = 0; round < Rounds; round++)
    {
        ProcessStartInfo start = new("dotnet", [Path.Combine(AppContext.BaseDirectory, "RaftActors.Node.dll"), .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        long began = Stopwatch.GetTimestamp();
        using Process tool = Process.Start(start)!;
        Task<string> output = tool.StandardOutput.ReadToEndAsync();
        (TimeSpan? took, string last) = (null, "");
        while (await tool.StandardError.ReadLineAsync() is { } said)
        {
            took ??= line is not null && said.StartsWith(line, StringComparison.Ordinal) ? Stopwatch.GetElapsedTime(began) : null;
            last = said;
        }

        await tool.WaitForExitAsync();
        seconds.Add(tool.ExitCode == 0
            ? (took ?? Stopwatch.GetElapsedTime(began)).TotalSeconds
            : throw new InvalidOperationException($"{what}: {last} {await output}"));
        if (Directory.Exists(data))
        {
            Directory.Delete(data, recursive: true);
        }
    }

    seconds.Sort();
    Console.WriteLine($"{what}: {seconds[Rounds / 2]:0.0} s ({seconds[0]:0.0} to {seconds[^1]:0.0})");
}
