using Dapper;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Sql;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Sqlite.Tests.Moves;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Secrets;

/// <summary>The random numbers of a state machine follow from a secret seed in each entry.</summary>
[Trait("Tier", "Quick")]
public sealed class SeededCommandSpec
{
    [Fact]
    public void Tokens_of_the_first_raise_of_commands_and_of_timers_must_be_secret_and_equal_on_all_members()
    {
        string[] tokens = IssueWith(seed: 1);

        Tokens.AssertSecret(3, tokens);
        Assert.Equal(tokens, IssueWith(seed: 1));
        Assert.Empty(tokens.Intersect(IssueWith(seed: 2)));
    }

    [Fact]
    public void A_migration_must_make_secret_tokens_and_run_only_once_on_each_member()
    {
        List<int> raises = [];
        using BankCluster members = new(() => new Issuer(1, raises));
        members.Cluster.Propose(members.Leader, new Issue());

        members.Deploy(() => new Issuer(2, raises));
        Assert.All(members.Cluster.Members, member => members.Until(status => status.Node == member && status.EffectiveVersion == 2));

        Tokens.AssertSecret(3, TokensOf(members.Cluster));
        Assert.Equal(3, raises.Count(version => version == 2));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public Task A_check_under_faults_must_repeat_the_seeds_of_the_log() =>
        StateMachineCheck.RunWithFaultsAsync(() => new Issuer(1, []), [new Issue(), new Issue(Later: true)], [new Issued()]);

    [Fact]
    public void An_entry_without_a_seed_must_draw_as_in_release_0_7_0_even_after_one_with_a_seed()
    {
        using TestStore store = new(Tokens.Table);
        store.Engine.UseSeed(7);
        store.Apply("INSERT INTO tokens DEFAULT VALUES");
        store.Apply("INSERT INTO tokens DEFAULT VALUES");

        Assert.Equal([false, true], store.Sql.Query<string>(Tokens.All).Select(Tokens.IsPredictable));
    }

    // The expected bytes are those of "openssl enc -aes-128-ecb" for the blocks 63 and 64.
    [Fact]
    public void The_numbers_of_a_seed_must_stay_as_frozen()
    {
        RandomSequence sequence = new() { State = new(Seed: 7, Position: 127) };

        byte[] bytes = [.. Enumerable.Range(0, 3).SelectMany(_ => BitConverter.GetBytes(sequence.Next()))];

        Assert.Equal("32E9758A1E838D3F350A7E9C5907F26532BC86CD3CCBCD14", Convert.ToHexString(bytes));
    }

    [Fact]
    public void Generated_keys_must_follow_from_the_seed()
    {
        Assert.Equal(KeyWith(seed: 1), KeyWith(seed: 1));
        Assert.NotEqual(KeyWith(seed: 1), KeyWith(seed: 2));

        static Guid KeyWith(UInt128 seed)
        {
            using TestStore store = new();
            WriteSession session = (WriteSession)((StateConnection)store.Sql).Session!;
            Guid key = default;
            store.Engine.UseSeed(seed);
            store.Batch(() => store.Command(() => key = session.NewGuid(new StreamId(1))));
            return key;
        }
    }

    [Fact]
    public void A_batch_that_is_redone_must_draw_the_same_tokens()
    {
        const string Endless = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i FROM n) INSERT INTO tokens SELECT i, i FROM n";
        using TestStore store = new(Tokens.Table, TestStore.Options with { MaxCommandSteps = 100_000 });
        store.Batch(() =>
        {
            store.Engine.UseSeed(7);
            store.Command(() => store.Sql.Execute("INSERT INTO tokens DEFAULT VALUES; INSERT INTO tokens DEFAULT VALUES"));
            string before = store.Text(Tokens.All);

            Assert.Contains("interrupted", Record.Exception(() => store.Command(() => store.Sql.Execute(Endless))).Message);

            Assert.Equal(before, store.Text(Tokens.All));
        });
    }

    private static string[] IssueWith(ulong seed)
    {
        using LocalCluster cluster = new(3, () => new Issuer(1, []), seed: seed);
        cluster.Propose(cluster.WaitForLeader(), new Issue(Later: true));
        cluster.Advance(TimeSpan.FromSeconds(3));
        return TokensOf(cluster);
    }

    private static string[] TokensOf(LocalCluster cluster) =>
        Assert.Single(cluster.Members.Select(member => cluster.Query(member, new Issued())).Distinct()).Split(',');

    internal sealed record Issue(bool Later = false) : ICommand<string>;

    internal sealed record Issued : IQuery<string>;

    internal sealed class Issuer(int version, List<int> raises)
        : SqliteStateMachine, IStateMachine<Issue>, ITimedApply<Issue, string>, IAnswer<Issued, string>
    {
        public override int StateMachineVersion => version;

        public override void OnVersionRaised(int previous, int current)
        {
            raises.Add(current);
            if (previous == 0)
            {
                Connection.Execute(Tokens.Table);
            }

            Connection.Execute("INSERT INTO tokens (origin) VALUES ('raise')");
        }

        public string Apply(Issue command, IApplyContext context)
        {
            if (command.Later)
            {
                context.Schedule("later", new Issue(), TimeSpan.FromSeconds(1));
            }

            return Connection.QuerySingle<string>("INSERT INTO tokens (origin) VALUES ('command') RETURNING token");
        }

        public string Answer(Issued query) => string.Join(',', Connection.Query<string>(Tokens.All));
    }
}
