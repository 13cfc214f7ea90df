using Examples.Shared;

namespace WalShipping.Demo;

/// <summary>One member as a process of its own.</summary>
internal sealed class NodeProcess : IDisposable
{
    private readonly OwnProcess _process;

    /// <param name="id">Its node id.</param>
    /// <param name="addresses">Where all members listen.</param>
    /// <param name="folder">For data and logs.</param>
    /// <param name="primaries">The servers that may be the primary.</param>
    /// <param name="logged">Gets every line of its log.</param>
    public NodeProcess(int id, string[] addresses, string folder, string primaries, Action<NodeProcess, string> logged)
    {
        Id = id;
        string data = Path.Combine(folder, $"node{id}");
        Archive = Path.Combine(data, "archive");
        _process = new OwnProcess(
            data + ".log",
            [
                "node", $"--Raft:NodeId={id}", .. addresses.Select((a, i) => $"--Raft:Nodes:{i + 1}={a}"), $"--Raft:DataPath={data}",
                $"--Archive={Archive}", $"--Primaries={primaries}", "--EndWithInput=true",
            ],
            line => logged(this, line));
    }

    public int Id { get; }

    /// <summary>PostgreSQL's log as this member has it.</summary>
    public string Archive { get; }

    public void Kill() => _process.Kill();

    public void Dispose() => _process.Dispose();
}
