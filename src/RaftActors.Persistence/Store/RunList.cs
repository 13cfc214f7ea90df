namespace RaftActors.Persistence.Store;

/// <summary>The recent runs of an entity; null for none. It is immutable, so that copying an entity for each event costs little.</summary>
/// <param name="earlier">All runs but the last.</param>
/// <param name="last">The last run.</param>
internal sealed class RunList(RunList? earlier, Run last)
{
    public RunList? Earlier { get; } = earlier;

    public Run Last => last;

    public int Count { get; } = (earlier?.Count ?? 0) + 1;

    public static RunList? Of(List<Run> runs) => runs.Aggregate((RunList?)null, static (list, run) => new(list, run));

    public static byte[] Encode(RunList? list) => Run.Encode(CopyTo(list, stackalloc Run[list?.Count ?? 0]));

    public static Run[] ToArray(RunList? list) => CopyTo(list, stackalloc Run[list?.Count ?? 0]).ToArray();

    private static Span<Run> CopyTo(RunList? list, Span<Run> runs)
    {
        for (; list is not null; list = list.Earlier)
        {
            runs[list.Count - 1] = list.Last;
        }

        return runs;
    }
}
