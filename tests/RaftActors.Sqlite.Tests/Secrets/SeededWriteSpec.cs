using System.Data.Common;
using Akka.Actor;
using Dapper;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.State;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Operators;
using RaftActors.Sqlite.Sql;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Sqlite.Tests.StandIn;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Secrets;

/// <summary>Each write to a <c>RaftDatabase</c> that draws random numbers has a secret seed, and no other write has one.</summary>
[Trait("Tier", "Quick")]
public sealed class SeededWriteSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private const string Insert = "INSERT INTO tokens DEFAULT VALUES";
    private const string FrozenInsert = "21494E5345525420494E544F20746F6B656E732044454641554C542056414C554553";
    private const string FrozenSeed = "07000000000000000000000000000000";

    [Fact]
    public void Tokens_must_be_secret_on_every_way_of_a_write_and_in_queries()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute(Tokens.Table);

        // Straight to the log, the second time from the cache of classified writes, and then after a trial.
        List<string> seen = [db.QuerySingle<string>($"{Insert} RETURNING token"), db.QuerySingle<string>($"{Insert} RETURNING token")];
        seen.AddRange(db.Query<string>("INSERT INTO tokens (origin) SELECT 'trial' FROM tokens RETURNING token"));
        using (DbTransaction transaction = db.BeginTransaction())
        {
            seen.Add(db.QuerySingle<string>($"{Insert} RETURNING token"));
            seen.Add(db.QuerySingle<string>($"{Insert} RETURNING token"));
            Tokens.AssertSecret(6, db.Query<string>("SELECT hex(randomblob(16)) FROM tokens"));
            transaction.Commit();
        }

        Tokens.AssertSecret(6, seen);
        Assert.Equal(seen, db.Query<string>(Tokens.All));
        Tokens.AssertSecret(6, db.Query<string>("SELECT hex(randomblob(16)) FROM tokens"));
    }

    [Fact]
    public async Task Tokens_that_an_operator_makes_must_be_secret()
    {
        using DbConnection db = node.OpenEmpty();
        await db.ExecuteAsync(Tokens.Table);
        ExtendedActorSystem system = (ExtendedActorSystem)node.Services.GetRequiredService<ActorSystem>();
        Address own = system.Provider.DefaultAddress;
        RemoteState state =
            new(new AdminChannel(system), $"{own.Host}:{own.Port}", system.Name, DatabaseNode.Name, Poll.Limit) { IsSql = true };

        await state.ChangeAsync(new SqlRequest(Insert, []).Encode(), StateRequest.NewKey(DateTimeOffset.UtcNow), default);

        Tokens.AssertSecret(1, await db.QueryAsync<string>(Tokens.All));
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 0)]
    public void A_commit_must_carry_a_seed_only_for_a_step_that_has_drawn_and_only_if_all_members_read_it(bool allowsSeeds, int seeds)
    {
        using TestStore store = new(Tokens.Table);
        ClientView view = store.Engine.Views!.TryRent()!;
        Draft draft = view.TryBeginDraft()!;
        draft.Begin(followsSqlite: true, allowsSeeds);
        using StateConnection connection = new() { Session = draft };
        connection.Execute($"{Insert}; INSERT INTO tokens VALUES (1, 'given'); {Insert}");
        string drafted = string.Join(',', connection.Query<string>(Tokens.All));
        WriteRequest commit = (WriteRequest)Request.Decode(WriteRequest.CommitOf(draft, maxBytes: 0).Encode());
        view.Return();

        Apply(store, commit);

        Assert.Equal(drafted, store.Text(Tokens.All));
        Assert.Equal(seeds, commit.Steps.Select(step => step.Context!.Value.Functions.Random.Seed).Distinct().Count(seed => seed != 0));
    }

    [Theory]
    [InlineData("0048000000" + "010000" + FrozenInsert + "00" + FrozenSeed, "6512D174B1505A89AB8A68FC28115BFB")]
    [InlineData("0008000000" + "014200" + FrozenInsert + "00" + "0000000000" + FrozenSeed, "D83636687394CA5538A73A2198EA4AB7")]
    public void Stored_writes_with_a_seed_must_stay_as_frozen(string sample, string token)
    {
        using TestStore store = new(Tokens.Table);
        WriteRequest write = (WriteRequest)Request.Decode(Convert.FromHexString(sample));

        Apply(store, write);

        Assert.Equal(sample, Convert.ToHexString(write.Encode()));
        Assert.Equal(token, store.Text(Tokens.All));
    }

    private static void Apply(TestStore store, WriteRequest write) => store.Batch(() => Assert.Null(store.Command(() =>
        Assert.Equal(Verdict.Done, write.RunOn((WriteSession)((StateConnection)store.Sql).Session!).Verdict))));
}
