using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace Peers;

/// <summary>
/// The control protocol that the head of braft_node.cpp describes, <c>rate</c> for a fixed arrival rate, and <c>counters</c>.
/// </summary>
internal sealed class ControlServer(IMeasuredNode node, Func<string>? counters = null)
{
    /// <summary>The answer, or its exception as JSON.</summary>
    public static async Task<string> ReportAsync(Task<string> answer)
    {
        try
        {
            return await answer;
        }
        catch (Exception e)
        {
            return JsonSerializer.Serialize(new { error = e.ToString() });
        }
    }

    public async Task ServeAsync(int raftPort, CancellationToken stop = default)
    {
        using TcpListener listener = new(IPAddress.Loopback, raftPort + 1000);
        listener.Start();
        try
        {
            while (true)
            {
                _ = ConverseAsync(await listener.AcceptSocketAsync(stop));
            }
        }
        catch (OperationCanceledException)
        {
            // The host stops.
        }
    }

    private async Task ConverseAsync(Socket socket)
    {
        await using NetworkStream stream = new(socket, ownsSocket: true);
        using StreamReader reader = new(stream);
        await using StreamWriter writer = new(stream) { AutoFlush = true, NewLine = "\n" };
        while (await reader.ReadLineAsync() is { } line)
        {
            await writer.WriteLineAsync(await AnswerAsync(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
        }
    }

    private async Task<string> AnswerAsync(string[] words)
    {
        switch (words)
        {
            case ["state"]:
                NodeState state = await node.StateAsync();
                return $"{(state.Leads ? 1 : 0)} {state.Term} {state.Commit} {state.Applied}";
            case ["waitlead"]:
                while (!(await node.StateAsync()).Leads)
                {
                    await Task.Delay(5);
                }

                return "ok";
            case ["entries"]:
                return $"{await node.EntriesAsync()}";
            case ["load", var c, var s, var b, var m]
                when int.TryParse(c, out int clients) && clients is > 0 and <= 100_000
                    && double.TryParse(s, CultureInfo.InvariantCulture, out double seconds) && seconds is > 0 and <= 86_400
                    && int.TryParse(b, out int bytes) && bytes >= 0
                    && long.TryParse(m, out long maxOps) && maxOps >= 0:
                return await new Load(() => node.Writer(bytes), seconds, maxOps).RunAsync(clients);
            case ["load", ..]:
                return "error: load CLIENTS SECONDS BYTES MAXOPS";
            case ["rate", var r, var s, var b]
                when double.TryParse(r, CultureInfo.InvariantCulture, out double rate) && rate is >= 1 and <= 10_000_000
                    && double.TryParse(s, CultureInfo.InvariantCulture, out double seconds) && seconds is > 0 and <= 86_400
                    && int.TryParse(b, out int bytes) && bytes >= 0:
                return await new FixedRateLoad(node.Writer(bytes), rate, seconds).RunAsync();
            case ["rate", ..]:
                return "error: rate WRITES-A-SECOND SECONDS BYTES";
            case ["counters"] when counters is not null:
                return counters();
            case [_, ..] when node.AnswerAsync(string.Join(' ', words)) is { } answer:
                return await answer;
            default:
                return "error: unknown command";
        }
    }
}
