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

    /// <summary>The nodes that run, beginning with the leader of the stream <c>notes</c>.</summary>
    public static async Task<int[]> LeaderOfNotesFirstAsync(this HostCluster cluster)
    {
        RaftStream leader = await Elections.LeaderAsync([.. cluster.Running.Select(node => cluster.Notes(node).Stream)]);
        return [.. cluster.Running.OrderBy(node => node != leader.NodeId.Value)];
    }

    public static async Task WriteNotesAsync(this RaftStream<Note> stream, int count, int size = 200)
    {
        for (int i = 0; i < count; i++)
        {
            await stream.WriteAsync<Note, object?>(new Note(new string('n', size)));
        }
    }

    public static Noted Noted(this AppliedCommand<Note> applied) => (Noted)applied.Events.Single();
}
