using RaftActors.Runner.Scheduling;

namespace RaftActors.Runner.Tests;

[Trait("Tier", "Quick")]
public sealed class ScheduleSpec
{
    private static readonly string[] Rows =
        ["# A comment.", "Quick A 10 5 real", "Full A 600 500 real", "Full B 900 400 virtual", "Full C 30 20 virtual", "Full D 30 20 real"];

    private readonly TimeTable _times = new(Rows);

    private ProjectTime[] Projects => [.. "A B C D Unmeasured".Split(' ').Select(name => _times.Of(name, Tiers.Full))];

    [Fact]
    public void Shards_must_cover_every_project_once_in_whichever_order_their_machines_find_them()
    {
        foreach (int count in Enumerable.Range(1, Projects.Length + 1))
        {
            IEnumerable<ProjectTime> all = Enumerable.Range(1, count)
                .SelectMany(number => new Schedule(number % 2 == 0 ? Projects : Projects.Reverse(), new Shard(number, count)).Projects);

            Assert.Equal(Projects, all.OrderBy(project => project.Project));
        }
    }

    [Fact]
    public void Longest_project_must_start_first_and_keep_its_priority_if_the_run_would_wait_for_it()
    {
        Schedule schedule = new(Projects, Shard.Whole);

        Assert.Equal(["B", "A", "Unmeasured", "C", "D"], schedule.Projects.Select(project => project.Project));
        Assert.Equal("C", Assert.Single(schedule.Projects, schedule.HasLowPriority).Project);
    }

    [Fact]
    public void Recording_must_change_only_the_times_of_one_row()
    {
        _times.Record(Tiers.Full, "B", 99.5, 50);

        TimeTable read = new([.. _times.Lines]);
        Assert.Equal(new ProjectTime("B", 100, 50, IsVirtual: true), read.Of("B", Tiers.Full));
        Assert.Equal(new ProjectTime("A", 610, 505, IsVirtual: false), read.Of("A", Tiers.QuickAndFull));
        Assert.Equal(Rows[0], read.Lines.First());
    }

    [Fact]
    public void Tiers_of_a_project_must_be_those_of_its_tests() =>
        Assert.Equal(Tiers.Quick, TestAssembly.TiersOf(typeof(ScheduleSpec).Assembly.Location));

    [Fact]
    public void No_tier_must_run_the_search() => Assert.All(
        Enum.GetValues<Tiers>().Except([Tiers.None, Tiers.Search]),
        tiers => Assert.Matches(@"[(&]Tier!=Search\)$", Options.Parse($"--tiers={tiers}").Filter));

    [Theory]
    [InlineData("--shard=0/3")]
    [InlineData("--shard=4/3")]
    [InlineData("--shard=2")]
    [InlineData("--resume=all")]
    [InlineData("--record-times --shard=1/2")]
    [InlineData("--record-times --tiers=All")]
    public void Wrong_options_must_be_refused(string options) => Assert.Throws<FormatException>(() => Options.Parse(options.Split(' ')));
}
