using RaftActors.Features.Readers;

namespace RaftActors.Tests.Members.FsmCaller;

[Trait("Tier", "Quick")]
public sealed class IneffectiveEntriesSpec
{
    // Views share the list's array, and the node reads them while the state machine's actor continues.
    [Fact]
    public void A_view_must_never_change()
    {
        const int Seed = 35;
        Random random = new(Seed);
        IneffectiveEntries entries = new();
        SortedSet<long> model = [];
        List<(IneffectiveView View, long[] Expected)> views = [];
        for (long applied = 10, forgotten = 0; applied < 2000; applied++)
        {
            long index = applied - random.Next(8);
            entries.Add(new LogIndex(index));
            model.Add(index);
            if (random.Next(100) == 0)
            {
                entries.ForgetUpTo(new LogIndex(forgotten = Math.Max(forgotten, applied - random.Next(50))));
            }

            model.RemoveWhere(old => old <= forgotten);
            if (random.Next(4) == 0)
            {
                views.Add((entries.View, [.. model]));
            }
        }

        Assert.All(views, taken => Assert.Equal(taken.Expected, taken.View.Within(new LogIndex(1), new LogIndex(2000))));
    }
}
