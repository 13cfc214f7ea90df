using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Code that runs while a result is encoded runs on every member, whoever has the caller.</summary>
[Trait("Tier", "Quick")]
public sealed class LazyResultSpec
{
    public enum Form { Query, Iterator, Member, Item, Group, FailsAfter, ThrowsAfter, Timer }

    [Fact]
    public void Lazy_results_must_change_the_state_of_every_member_and_again_on_replay()
    {
        using LocalCluster cluster = Start(1, _ => new Hall(), "state-check-interval = 1s");
        List<string> expected = [];
        foreach (Form form in Enum.GetValues<Form>())
        {
            foreach (bool hasKey in (bool[])[false, true])
            {
                Reserve reserve = new(form, [$"{form} {hasKey} a", $"{form} {hasKey} b"]);
                Exception? failure = Record.Exception(
                    () => cluster.Propose<object>(cluster.Serving(), hasKey ? new IdempotentCommand($"{form}", reserve) : reserve));
                Assert.Equal(form is Form.FailsAfter or Form.ThrowsAfter, failure is not null);
                Assert.True(failure is null or RaftSerializationException { IsApplied: true }, failure?.ToString());
                expected.AddRange(reserve.Seats);
            }
        }

        for (int life = 0; life < 2; life++, cluster.RestartAll())
        {
            cluster.Pass(3);
            cluster.UntilAll(s => s.Health == StreamHealth.Healthy && s.VerifiedIndex == s.CommitIndex);
            Assert.All(cluster.Members, m => Assert.Equivalent(expected, cluster.TypedStateMachine<Hall>(m).Save(), strict: true));
        }

        Assert.Equal([false, true], cluster.Propose<List<bool>>(One, new Reserve(Form.Query, [expected[0], "free"])));
    }

    [Fact]
    public void Iterator_must_be_able_to_reject_its_command()
    {
        using LocalCluster cluster = Start(2, _ => new Hall());
        Reserve none = new(Form.Iterator, []);

        Assert.Equal("no seats", Assert.Throws<CommandRejectedException>(() => cluster.Propose<object>(cluster.Serving(), none)).Message);
        Assert.Equal("no seats", Assert.Throws<CommandRejectedException>(() => cluster.Query<object>(One, none)).Message);
    }

    [Fact]
    public async Task Check_must_accept_what_the_runtime_replicates_and_name_what_it_cannot()
    {
        Reserve[] commands = [.. Enum.GetValues<Form>().Except([Form.FailsAfter, Form.ThrowsAfter]).Select(f => new Reserve(f, [$"{f}"]))];
        await StateMachineCheck.RunStrictAsync(() => new Hall(), [.. commands, new Reserve(Form.Iterator, [])]);

        Assert.Contains("rejected, but it changed the state", await FailureAsync([new Reserve(Form.Iterator, ["a", ""])]));
        Assert.Contains("changed the state", await FailureAsync(commands, new Reserve(Form.Query, ["asked"])));

        static async Task<string> FailureAsync(Reserve[] commands, params object[] queries) =>
            (await Assert.ThrowsAsync<StateMachineCheckException>(
                () => StateMachineCheck.RunStrictAsync(() => new Hall(), commands, queries))).Message;
    }

    private sealed record Reserve(Form Form, string[] Seats);

    private sealed record Receipt(IEnumerable<bool> Granted, object? Extra = null);

    private sealed class Hall : ITimedStateMachine<Reserve, object>, ISnapshotOf<HashSet<string>>
    {
        private HashSet<string> _taken = [];

        public object Apply(Reserve command, IApplyContext context) =>
            command.Form == Form.Timer ? Later(command, context) : Query(command);

        public object Query(object query)
        {
            (Form form, string[] seats) = (Reserve)query;
            IEnumerable<bool> lazy = seats.Select(seat => _taken.Add(seat));
            return form switch
            {
                Form.Iterator => Take(seats),
                Form.Member => new Receipt(lazy),
                Form.Item => new Dictionary<string, object[]> { ["seats"] = [1, new Receipt(lazy)] },
                Form.Group => seats.GroupBy(seat => _taken.Add(seat)),
                Form.FailsAfter => new Receipt(lazy, new MemoryStream()),
                Form.ThrowsAfter => lazy.Concat(seats.Select(bool.Parse)),
                _ => lazy,
            };
        }

        public HashSet<string> Save() => _taken;

        public void Load(HashSet<string> state) => _taken = state;

        private static IEnumerable<bool> Later(Reserve command, IApplyContext context)
        {
            context.Schedule(command.Seats[0], command with { Form = Form.Query }, TimeSpan.FromSeconds(1));
            yield return true;
        }

        private IEnumerable<bool> Take(string[] seats)
        {
            foreach (string seat in seats.DefaultIfEmpty(string.Empty))
            {
                yield return seat.Length == 0 ? throw new CommandRejectedException("no seats") : _taken.Add(seat);
            }
        }
    }
}
