namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Keeps the notes in the order in which they are applied, and answers each with its position.</summary>
public sealed class Notebook : IStateMachine<Notebook.IOrder>, IApply<Notebook.Note, Notebook.Receipt>, IApply<Notebook.Silent>,
    IApply<Notebook.Bad>, ISnapshotOf<List<Notebook.Note>>
{
    public interface IOrder;

    public List<Note> Seen { get; private set; } = [];

    public Receipt Apply(Note command)
    {
        Seen.Add(command);
        return new Receipt(Seen.Count - 1, new string('x', command.Padding));
    }

    public void Apply(Silent command)
    {
    }

    public void Apply(Bad command) =>
        throw (command.Rejects ? (Exception)new CommandRejectedException("no") : new InvalidOperationException("bug"));

    public List<Note> Save() => Seen;

    public void Load(List<Note> state) => Seen = state;

    public sealed record Note(uint From, int Number, int Padding = 0) : IOrder, ICommand<Receipt>;

    public sealed record Silent : IOrder;

    public sealed record Bad(bool Rejects) : IOrder;

    public sealed record Receipt(int Position, string Padding);
}
