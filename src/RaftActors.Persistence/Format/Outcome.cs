namespace RaftActors.Persistence.Format;

/// <summary>The result of an <see cref="Operation"/>. Unless it is done or unfinished, nothing was changed.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Highest">For a refused write, the highest number of its persistence ID.</param>
internal readonly record struct Outcome(OutcomeKind Kind, long Highest = 0)
{
    public static byte[] Encode(Outcome[] outcomes) =>
        Binary.Encode(to => to.WriteList(outcomes, static (outcome, to) => to.WriteNumbers((long)outcome.Kind, outcome.Highest)));

    public static Outcome[] Decode(byte[] result) =>
        Binary.Decode(result, static from => from.ReadList(static from => new Outcome((OutcomeKind)from.ReadNumber(), from.ReadNumber())));
}
