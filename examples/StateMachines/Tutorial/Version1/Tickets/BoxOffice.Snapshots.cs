using RaftActors;

namespace Tickets;

public sealed partial class BoxOffice : ISnapshotOf<SortedDictionary<string, string>>
{
    public SortedDictionary<string, string> Save() => _holders;

    public void Load(SortedDictionary<string, string> state) => _holders = state;
}
