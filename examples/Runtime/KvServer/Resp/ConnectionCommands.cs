using System.Text;

namespace KvServer.Resp;

/// <summary>The state of one client's connection and the commands that concern it alone: what Redis clients send as they connect.</summary>
/// <param name="id">The connection's number.</param>
/// <param name="remote">The client's address.</param>
/// <param name="mode">"standalone" or "cluster".</param>
internal sealed class ConnectionCommands(long id, string remote, string mode)
{
    private string _name = "";

    /// <summary>Whether the client has asked for RESP3 with HELLO.</summary>
    public bool IsResp3 { get; private set; }

    /// <summary>Set by a command after whose answer the connection ends.</summary>
    public bool Quitting { get; set; }

    /// <summary>The start of an argument as text, for names and options.</summary>
    public static string Text(ReadOnlySpan<byte> argument) => Encoding.UTF8.GetString(argument[..Math.Min(argument.Length, 256)]);

    /// <returns>False, with nothing written, for a command of another kind.</returns>
    public bool TryExecute(RespRequestParser request, RespOutput output)
    {
        string command = Text(request[0]).ToUpperInvariant();
        switch (command, request.Count)
        {
            case ("PING", 1):
                output.Raw(Replies.Pong);
                break;
            case ("PING" or "ECHO", 2):
                output.Bulk(request[1]);
                break;
            case ("SELECT", 2):
                output.Raw(Text(request[1]) == "0" ? Replies.Ok : Replies.Error("ERR", "DB index is out of range"));
                break;
            case ("QUIT", _):
                Quitting = true;
                output.Ok();
                break;
            case ("CLIENT", > 1):
                Client(request, output);
                break;
            case ("HELLO", _):
                Hello(request, output);
                break;
            case ("PING" or "ECHO" or "SELECT" or "CLIENT", _):
                output.Raw(Replies.WrongNumber(command));
                break;
            default:
                return false;
        }

        return true;
    }

    private void Client(RespRequestParser request, RespOutput output)
    {
        switch (Text(request[1]).ToUpperInvariant(), request.Count)
        {
            case ("SETNAME", 3):
                _name = Text(request[2]);
                output.Ok();
                break;
            case ("GETNAME", 2):
                output.Bulk(_name);
                break;
            case ("ID", 2):
                output.Integer(id);
                break;
            case ("SETINFO", 4) or ("NO-EVICT" or "NO-TOUCH", 3):
                output.Ok();
                break;
            case ("INFO" or "LIST", 2):
                output.Bulk($"id={id} addr={remote} name={_name} db=0\n");
                break;
            case ("SETNAME" or "GETNAME" or "ID" or "SETINFO" or "NO-EVICT" or "NO-TOUCH" or "INFO" or "LIST", _):
                output.Raw(Replies.WrongNumber("client"));
                break;
            default:
                output.Error($"ERR unknown subcommand '{Text(request[1])}' of CLIENT");
                break;
        }
    }

    private void Hello(RespRequestParser request, RespOutput output)
    {
        if (request.Count > 1 && Text(request[1]) is not ("2" or "3"))
        {
            output.Error("NOPROTO unsupported protocol version, this server speaks RESP2 and RESP3");
            return;
        }

        if (request.Count == 4 && Text(request[2]).Equals("SETNAME", StringComparison.OrdinalIgnoreCase))
        {
            _name = Text(request[3]);
        }
        else if (request.Count > 2)
        {
            output.Error("ERR HELLO takes no option but SETNAME: this server has no users or passwords");
            return;
        }

        output.IsResp3 = IsResp3 = request.Count > 1 ? Text(request[1]) == "3" : IsResp3;
        output.Map(7);
        output.Bulk("server");
        output.Bulk("raftactors-kv");
        output.Bulk("version");
        output.Bulk("7.0.0");
        output.Bulk("proto");
        output.Integer(IsResp3 ? 3 : 2);
        output.Bulk("id");
        output.Integer(id);
        output.Bulk("mode");
        output.Bulk(mode);
        output.Bulk("role");
        output.Bulk("master"); // Every node takes writes, so to a client each looks like a master.
        output.Bulk("modules");
        output.Array(0);
    }
}
