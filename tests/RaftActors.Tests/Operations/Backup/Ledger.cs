using System.Text;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Keeps its commands as lines of text, each with the version that it was applied under. "poison" makes it fail.</summary>
internal class Ledger(bool hasSnapshots) : IStateMachine
{
    private string _text = "";

    public bool SupportsSnapshots => hasSnapshots;

    public int StateMachineVersion => 3;

    public bool FailsToSave { get; set; }

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            string command = Encoding.UTF8.GetString(entry.Data.Span);
            _text += command == "poison" ? throw new InvalidOperationException("poison") : $"{command}@{entries.EffectiveVersion}\n";
            entry.Reply(Encoding.UTF8.GetBytes($"applied at {entry.Index}"));
        }
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Encoding.UTF8.GetBytes(_text);

    public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) => await destination.WriteAsync(
        FailsToSave ? throw new IOException("disk full") : Encoding.UTF8.GetBytes(_text), cancellationToken);

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        using StreamReader reader = new(source);
        _text = await reader.ReadToEndAsync(cancellationToken);
    }
}
