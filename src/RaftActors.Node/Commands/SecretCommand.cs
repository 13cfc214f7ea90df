using System.CommandLine;
using System.Security.Cryptography;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors secret</c>: prints a new value for <c>Raft:Secret</c>.</summary>
internal static class SecretCommand
{
    // 256 bits. Hexadecimal digits need no quoting in a shell, JSON, YAML or HOCON.
    private const int Digits = 64;

    public static Command Create()
    {
        Command command = new("secret", "Print a new secret. Give it to all nodes and to this tool, as Raft:Secret or Raft__Secret.");
        command.SetAction(async (_, _) =>
        {
            await Console.Out.WriteLineAsync(RandomNumberGenerator.GetHexString(Digits, lowercase: true)).ConfigureAwait(false);
            return ExitCode.Ok;
        });
        return command;
    }
}
