using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Readers;

public sealed record Note(string Text, int Padding = 0);

public sealed record Noted(int Number, string Text) : IRaftEvent;

public sealed record NoteCount : IQuery<int>;

/// <summary>Numbers its notes, and says so with an event.</summary>
public sealed class Notes : IStateMachine<Note>, ITimedApply<Note>, IAnswer<NoteCount, int>, ISnapshotOf<int>
{
    private int _count;

    public void Apply(Note command, IApplyContext context) => context.Emit(new Noted(++_count, command.Text.PadRight(command.Padding)));

    public int Answer(NoteCount query) => _count;

    public int Save() => _count;

    public void Load(int state) => _count = state;
}

internal static class NoteClusters
{
    public static RaftCatalog<Note> Books(this HostCluster cluster, int node) => cluster[node].GetRequiredService<RaftCatalog<Note>>();

    public static RaftStream<Note> Notes(this HostCluster cluster, int node) => cluster.System(node).GetRaftStream<Note>("notes");

    public static Noted Noted(this AppliedCommand<Note> applied) => (Noted)applied.Events.Single();
}
