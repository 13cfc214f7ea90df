using System.Diagnostics;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>stages.py, which takes a lone write apart, with a trace whose stages are known.</summary>
public sealed class StagesScriptSpec
{
    // It begins in the middle of a write, and has a read that found nothing and a thread of the kernel that is woken.
    private const string Trace = """
        writer 20/23 0.999000: syscalls:sys_exit_fdatasync: 0x0
        actors 10/11 1.000000: syscalls:sys_enter_sendto: fd: 0x6e, len: 0x188
        actors 10/11 1.000005: sched:sched_waking: comm=reader pid=21 prio=120
        reader 20/21 1.000010: syscalls:sys_exit_recvfrom: 0x188
        reader 20/21 1.000015: syscalls:sys_exit_recvfrom: 0xfffffffffffffff5
        writer 20/23 1.000030: syscalls:sys_enter_pwrite64: fd: 0x6b
        writer 20/23 1.000040: sched:sched_waking: comm=kworker/0:0H pid=5 prio=100
        writer 10/13 1.000050: syscalls:sys_exit_fdatasync: 0x0
        writer 20/23 1.000060: syscalls:sys_exit_fdatasync: 0x0
        actors 20/22 1.000100: syscalls:sys_enter_sendto: fd: 0x6e, len: 0xd7
        reader 10/12 1.000150: syscalls:sys_exit_recvfrom: 0xd7
        actors 10/11 1.000210: syscalls:sys_enter_sendto: fd: 0x6e, len: 0x188
        """;

    [PythonFact]
    public async Task Stages_and_wake_ups_must_be_those_of_the_whole_writes_in_the_trace()
    {
        using TemporaryFolder folder = new();
        await File.WriteAllTextAsync(folder.File("trace"), Trace);
        string script = Path.Combine(Repository.Root, "tests", "RaftActors.Benchmarks", "braft", "stages.py");
        ProcessStartInfo info = new("python3", [script, "--trace", folder.File("trace"), "--leader", "10"]) { RedirectStandardOutput = true };
        using Process process = Process.Start(info)!;
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.Equal(0, process.ExitCode);
        string[] lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        Assert.Equal(["10", "20", "30", "40", "50", "60", "210", "1.0"], lines[1..^1].Select(line => line.Split(' ')[0]));
        Assert.Equal("1.0  leader actors -> follower reader", lines[^1]);
    }
}
