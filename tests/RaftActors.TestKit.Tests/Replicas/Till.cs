using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Replicas;

public interface ITillCommand;

/// <summary>Adds a line, emits it and schedules a command, if any. Only then it throws for "bug", or rejects for "no".</summary>
public sealed record Ring(string Text, Ring? Later = null) : ITillCommand, ICommand<int>;

public sealed record Rung(string Text) : IRaftEvent;

/// <summary>Its lines record everything that a handler sees, so a replay that differs in anything shows.</summary>
public class Till(Func<string, Exception?> failure, int version = 1) : IStateMachine<ITillCommand>, ITimedApply<Ring, int>
{
    public List<string> Lines { get; protected set; } = [];

    public string[] Texts => [.. Lines.Select(line => line.Split('|')[0]).Where(text => text != "raised")];

    public List<string> Callbacks { get; } = [];

    public int Calls { get; private set; }

    public int StateMachineVersion => version;

    public int Apply(Ring command, IApplyContext context)
    {
        Calls++;
        if (command.Text == "bug" && failure("check") is CommandRejectedException invalid)
        {
            throw invalid;
        }

        Lines.Add($"{command.Text}|{context.Id}|{context.Version}|{context.Now.UtcTicks}");
        context.Emit(new Rung(command.Text));
        if (command.Later is { } later)
        {
            context.Schedule(later.Text, later, TimeSpan.FromSeconds(3));
            Lines[^1] += "|scheduled";
        }

        return command.Text == "no" ? throw new CommandRejectedException("no") : failure(command.Text) is { } e ? throw e : Texts.Length;
    }

    public void OnVersionRaised(int previous, int current) => Lines.Add($"raised|{previous}|{current}");

    public void OnLeaderStart(Term term) => Callbacks.Add("start");

    public void OnLeaderStop(Term term, string reason) => Callbacks.Add("stop");

    public void OnShutdown() => Callbacks.Add("shutdown");
}

public sealed class SavedTill(Func<string, Exception?> failure, int version = 1) : Till(failure, version), ISnapshotOf<List<string>>
{
    public List<string> Save() => Lines;

    public void Load(List<string> state) => Lines = state;
}
