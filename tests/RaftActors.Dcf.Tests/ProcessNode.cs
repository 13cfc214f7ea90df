using System.Globalization;
using RaftActors.Protocol;

namespace RaftActors.Dcf.Tests;

/// <summary>
/// This assembly as a program: a database's node in a process of its own, with encrypted connections. It is told what to do on its standard
/// input: <c>write TEXT</c>, <c>given</c>; one line answers each.
/// </summary>
internal static class ProcessNode
{
    private static async Task Main(string[] args)
    {
        (string folder, uint id, string cluster) = (args[0], uint.Parse(args[1], CultureInfo.InvariantCulture), args[2]);
        StreamId stream = new(1);
        TestNode node = new(folder, id, join: false, inFiles: true, more: "akka.stdout-loglevel = OFF, akka.loglevel = OFF");
        await using Dcf dcf = node.Dcf;
        await TestCertificates.SetAsync(dcf, folder, id);
        await dcf.StartAsync(id, cluster);
        await Console.Out.WriteLineAsync("started");
        while (await Console.In.ReadLineAsync() is { } line)
        {
            if (line == "given")
            {
                // A write whose outcome was unknown is written again, and may then be there twice.
                IEnumerable<(LogIndex Index, string Text)> given = node.Committed.Select(c => (c.Index, c.Text));
                given = given.Concat(node.Written.Select(w => (w.Index, w.Text))).OrderBy(e => e.Index);
                await Console.Out.WriteLineAsync(string.Join(',', given.Select(e => e.Text).Distinct()));
                continue;
            }

            DcfWriteResult written = await dcf.UniversalWriteAsync(
                stream, System.Text.Encoding.UTF8.GetBytes(line["write ".Length..]));
            await Console.Out.WriteLineAsync(written.IsCommitted ? "committed" : $"{written.Status}: {written.Reason}");
        }
    }
}
