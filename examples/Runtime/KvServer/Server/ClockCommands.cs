using System.Buffers.Text;
using System.Text.Json;
using KvServer.Resp;
using KvServer.State;

namespace KvServer.Server;

/// <summary>
/// RAFT CLOCK: shows the clock by which keys expire on all nodes, and sets it, when a node with a wrong clock has moved it.
/// </summary>
internal sealed class ClockCommands(RespServer server)
{
    public Reply Execute(RespRequestParser request)
    {
        if (request.Count == 2)
        {
            return new FixedReply(Replies.Bulk(Describe()));
        }

        long time = server.Clock.Here;
        bool isTime = request.Count == 3 || (Utf8Parser.TryParse(request[3], out time, out int used) && used == request[3].Length);
        bool isSet = request[2].Length == 3 && System.Text.Ascii.EqualsIgnoreCase(request[2], "SET"u8);
        return isSet && isTime && time is > 0 and <= KvFormat.LastClock
            ? new TaskReply(SetAsync(time))
            : new FixedReply(Replies.Error("ERR", "RAFT CLOCK takes nothing, or SET [milliseconds since 1970, UTC]"));
    }

    private string Describe()
    {
        long clock = server.Database.Read(0, static (store, _) => store.Clock);
        return JsonSerializer.Serialize(new { clock_ms = clock, node_clock_ms = server.Clock.Here, ahead_ms = server.Clock.Ahead });
    }

    private async Task<byte[]> SetAsync(long time)
    {
        // Puts the time into the log as it is now: what keys have left is counted from there.
        if (await server.Reads.ExpireAsync(CancellationToken.None).ConfigureAwait(false) is { } reason)
        {
            return Replies.Error("NOLEADER", reason);
        }

        WriteOutcome outcome = await server.Log.ProposeAsync(KvWriter.ClockEntry(time), CancellationToken.None).ConfigureAwait(false);
        return outcome.Kind == WriteOutcomeKind.Committed ? Replies.Ok : Replies.Error(SessionCommands.Code(outcome.Kind), outcome.Reason);
    }
}
