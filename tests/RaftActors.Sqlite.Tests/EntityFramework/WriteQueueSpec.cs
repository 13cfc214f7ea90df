using RaftActors.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Tests.Engine;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>Members of release 0.6.0 apply the same log until an upgrade is finalized, so the queue keeps their rules until then.</summary>
[Trait("Tier", "Quick")]
public sealed class WriteQueueSpec
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_blocked_write_must_keep_its_place_before_the_next_turn_from_version_2_on(int version, bool keepsPlace)
    {
        using TestStore store = new("CREATE TABLE t (a)");
        RaftDatabase database = new();
        database.Check(store.Engine);
        store.Engine.UseVersion(version);

        Assert.Equal(Verdict.Done, Apply(new LockRequest(LockAction.Join, new(7))));
        Assert.Equal(Verdict.Blocked, Apply(new WriteRequest([])));
        Apply(new LockRequest(LockAction.Leave, new(7)));

        Assert.Equal(keepsPlace ? Verdict.Blocked : Verdict.Done, Apply(new LockRequest(LockAction.Join, new(8))));

        Verdict Apply(Request request) =>
            Outcome.Decode((byte[])((IStateMachine<byte[], object?>)database).Apply(request.Encode())!).Verdict;
    }
}
