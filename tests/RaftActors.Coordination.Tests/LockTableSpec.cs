using RaftActors.Coordination.Table;
using RaftActors.TestKit;

namespace RaftActors.Coordination.Tests;

/// <summary>What the voters decide, and the bytes that they store.</summary>
[Trait("Tier", "Quick")]
public sealed class LockTableSpec
{
    private const string StoredRenew = "01" + "01000000000000000000000000000000" + "0200000000000000" + "204E0000" + "00" + "016E"
        + "01000000" + "0178" + "02000000" + "0161" + "02C3A4";

    private const string StoredExpire = "02" + "01000000000000000000000000000000" + "0700000000000000";
    private const string StoredResult = "00" + "02000000" + "0700000000000000" + "0000000000000000";

    private const string StoredSnapshot = "01" + "01000000" + "01000000000000000000000000000000" + "0100000000000000" + "0700000000000000"
        + "204E0000" + "016E" + "01000000" + "0161" + "0700000000000000";

    private const string StoredTrailer = "0300000000000000" + "00" + "0000000000000000" + "02722F"
        + "01000000" + "0400000000000000" + "0161" + "01000000" + "0100000000000000";

    private const string StoredQueueStatus = "0500000000000000" + "01000000" + "0300000000000000" + "01000000" + "0400000000000000";
    private const string StoredPassOver = "03" + "01000000000000000000000000000000" + "0700000000000000";
    private const string StoredWakeUp = "01000000000000000000000000000000" + "01000000" + "0300000000000000";

    // Ann holds the scope r/ of a. Bob is absent, and is ahead of Ann in the queue of b.
    private const string StoredQueuedSnapshot = "02" + "02000000"
        + "01000000000000000000000000000000" + "0100000000000000" + "0700000000000000" + "204E0000" + "016E" + "0700000000000000" + "00"
        + "01000000" + "0161" + "0700000000000000" + "02722F"
        + "02000000000000000000000000000000" + "0100000000000000" + "0500000000000000" + "204E0000" + "016E" + "0500000000000000" + "01"
        + "00000000"
        + "01000000" + "0162" + "02000000"
        + "02000000000000000000000000000000" + "0900000000000000" + "01000000000000000000000000000000" + "0300000000000000";

    private static readonly Guid Ann = new("00000001-0000-0000-0000-000000000000");
    private static readonly Guid Bob = new("00000002-0000-0000-0000-000000000000");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    [Fact]
    public void A_lock_must_have_one_holder_and_a_greater_token_for_the_next()
    {
        LockTable table = new();
        Assert.Equal([7L], table.Apply(Renew(Ann, 1, ["a"]), 7, default).Tokens);
        Assert.Equal([RenewResult.Taken, 8L], table.Apply(Renew(Bob, 1, ["a", "b"]), 8, default).Tokens);
        Assert.Equal([RenewResult.Taken], table.Apply(Renew(Bob, 2, ["a"], releases: ["a"]), 9, default).Tokens);
        Assert.Equal([7L], table.Apply(Renew(Ann, 2, ["a"]), 10, default).Tokens);

        table.Apply(Renew(Ann, 3, [], releases: ["a"]), 11, default);
        Assert.Equal([12L], table.Apply(Renew(Bob, 3, ["a"]), 12, default).Tokens);
    }

    [Fact]
    public void A_session_must_not_keep_its_locks_across_a_restore()
    {
        LockTable table = new();
        table.Apply(Renew(Ann, 1, ["a"]), 7, default);
        long restored = 1L << 46;

        // In the lost history Ann has acquired more, which she would go on trusting.
        Assert.Equal(RenewStatus.UnknownSession, table.Apply(Renew(Ann, 5, []), restored + 1, default).Status);
        Assert.Equal([RenewResult.Taken, restored + 2], table.Apply(Renew(Bob, 1, ["a", "b"]), restored + 2, Timeout / 2).Tokens);

        Assert.Equal(1, table.Apply((LockCommand.Expire)Assert.Single(table.Overdue(Timeout)).Command));
        Assert.Equal([restored + 9], table.Apply(Renew(Bob, 2, ["a"]), restored + 9, Timeout).Tokens);
    }

    [Theory]
    [InlineData(9, 1)]
    [InlineData(1L << 46, 0)]
    public void A_waiter_must_be_woken_unless_it_is_from_before_a_restore(long index, int wakeUps)
    {
        List<WakeUp> sent = [];
        LockStateMachine machine = new(() => TimeSpan.Zero, (wakeUp, _) => sent.Add(wakeUp));
        Apply(Renew(Ann, 1, ["a"]), 7);
        Apply(Renew(Bob, 1, []) with { Trailer = new([], [new(1, "a")], []) }, 8);

        Apply(new LockCommand.Expire(Ann, 7), index);
        Assert.Equal(wakeUps, sent.Count);

        void Apply(LockCommand command, long at) =>
            machine.Apply(LockFormat.Encode(command), new EntryId(new Term(1), new LogIndex(at)), LockFormat.QueueVersion);
    }

    [Fact]
    public void A_delayed_request_must_not_undo_a_later_one()
    {
        LockTable table = new();
        table.Apply(Renew(Ann, 1, ["a"]), 1, default);
        table.Apply(Renew(Ann, 3, ["a"]), 2, default);

        Assert.Equal(RenewStatus.Overtaken, table.Apply(Renew(Ann, 2, [], releases: ["a"]), 3, default).Status);
        Assert.Equal(RenewStatus.Overtaken, table.Apply(Renew(Ann, 1, []), 4, default).Status);
        Assert.Equal([RenewResult.Taken], table.Apply(Renew(Bob, 1, ["a"]), 5, default).Tokens);
    }

    [Fact]
    public void A_session_must_expire_only_a_whole_timeout_after_its_last_renewal()
    {
        LockTable table = new();
        table.Apply(Renew(Ann, 1, ["a"]), 1, TimeSpan.Zero);
        Assert.Empty(table.Overdue(Timeout - TimeSpan.FromTicks(1)));
        LockCommand.Expire overtaken = (LockCommand.Expire)Assert.Single(table.Overdue(Timeout)).Command;

        table.Apply(Renew(Ann, 2, []), 2, Timeout);
        Assert.Equal(0, table.Apply(overtaken));
        Assert.Equal(1, table.Apply((LockCommand.Expire)Assert.Single(table.Overdue(Timeout * 2)).Command));
        Assert.Equal(RenewStatus.UnknownSession, table.Apply(Renew(Ann, 3, []), 5, default).Status);
        Assert.Equal(0UL, table.Hash());
    }

    [Fact]
    public void A_full_table_must_refuse_new_locks_and_sessions_and_still_renew()
    {
        LockTable table = new(maxLocks: 1, maxSessions: 1);
        Assert.Equal([1L, RenewResult.TableFull], table.Apply(Renew(Ann, 1, ["a", "b"]), 1, default).Tokens);
        Assert.Equal(RenewStatus.TooManySessions, table.Apply(Renew(Bob, 1, ["c"]), 2, default).Status);
        Assert.Equal([3L], table.Apply(Renew(Ann, 2, ["b"], releases: ["a"]), 3, default).Tokens);
    }

    [Fact]
    public void Stored_commands_and_results_must_keep_their_bytes()
    {
        LockCommand.Renew renew = Assert.IsType<LockCommand.Renew>(Decode(StoredRenew + "FF", version: 0));
        Assert.Equal(Renew(Ann, 2, []) with { Releases = renew.Releases, Acquires = renew.Acquires }, renew);
        Assert.Equal(["x"], renew.Releases);
        Assert.Equal(["a", "ä"], renew.Acquires);
        Assert.Equal(StoredRenew, Convert.ToHexString(LockFormat.Encode(renew)));

        Assert.Equal(new LockCommand.Expire(Ann, 7), Decode(StoredExpire, version: 0));
        Assert.Equal(StoredExpire, Convert.ToHexString(LockFormat.Encode(new LockCommand.Expire(Ann, 7))));
        Assert.Equal([7L, 0L], LockFormat.DecodeResult(Convert.FromHexString(StoredResult)).Tokens);
        Assert.Equal(StoredResult, Convert.ToHexString(LockFormat.Encode(new RenewResult(RenewStatus.Renewed, [7, 0]))));
    }

    [Fact]
    public void A_stored_snapshot_must_keep_its_locks_for_a_whole_timeout_after_it_is_loaded()
    {
        TimeSpan loaded = TimeSpan.FromHours(1);
        LockTable table = LockTable.Load(Convert.FromHexString(StoredSnapshot), loaded);

        Assert.Equal(StoredSnapshot, Convert.ToHexString(table.Save()));
        Assert.Empty(table.Overdue(loaded + Timeout - TimeSpan.FromTicks(1)));
        Assert.Equal((new LockCommand.Expire(Ann, 7), "n"), Assert.Single(table.Overdue(loaded + Timeout)));
        Assert.Equal([RenewResult.Taken], table.Apply(Renew(Bob, 1, ["a"]), 8, loaded).Tokens);
        Assert.Contains("Upgrade this node", Assert.Throws<InvalidDataException>(() => LockTable.Load([3], loaded)).Message);
    }

    [Fact]
    public void What_version_1_adds_must_keep_its_bytes_and_mean_nothing_to_version_0()
    {
        LockCommand.Renew renew = Assert.IsType<LockCommand.Renew>(Decode(StoredRenew + StoredTrailer + "FF", version: 1));
        Assert.Equal([new LockTerms(3, ""), new LockTerms(0, "r/")], renew.Trailer!.Terms);
        Assert.Equal([new QueueJoin(4, "a")], renew.Trailer.Joins);
        Assert.Equal([1L], renew.Trailer.Leaves);
        Assert.Equal(StoredRenew + StoredTrailer, Convert.ToHexString(LockFormat.Encode(renew)));
        Assert.Equal(StoredRenew, Convert.ToHexString(LockFormat.Encode(Decode(StoredRenew + StoredTrailer, version: 0))));

        RenewResult result = LockFormat.DecodeResult(Convert.FromHexString(StoredResult + StoredQueueStatus));
        Assert.Equal((5L, 3L, 4L), (result.Queues!.Since, result.Queues.Turns.Single(), result.Queues.Refused.Single()));
        Assert.Equal(StoredResult + StoredQueueStatus, Convert.ToHexString(LockFormat.Encode(result)));

        Assert.Equal(new LockCommand.PassOver(Ann, 7), Decode(StoredPassOver, version: 1));
        Assert.Equal(StoredPassOver, Convert.ToHexString(LockFormat.Encode(new LockCommand.PassOver(Ann, 7))));
        Assert.Throws<InvalidDataException>(() => Decode(StoredPassOver, version: 0));

        WakeUp wakeUp = LockFormat.DecodeWakeUp(Convert.FromHexString(StoredWakeUp));
        Assert.Equal((Ann, 3L), (wakeUp.Session, wakeUp.Turns.Single()));
        Assert.Equal(StoredWakeUp, Convert.ToHexString(LockFormat.Encode(wakeUp)));
    }

    [Fact]
    public async Task Until_version_1_is_effective_results_and_snapshots_must_be_those_of_the_last_release()
    {
        LockStateMachine machine = new(() => TimeSpan.Zero);
        LockCommand.Renew renew = Renew(Ann, 1, ["a"]) with { Trailer = new([new(1, "r/")], [new(2, "b")], []) };
        byte[] result = machine.Apply(LockFormat.Encode(renew), new EntryId(new Term(1), new LogIndex(7)), version: 0);
        using MemoryStream snapshot = new();
        await machine.SaveSnapshotAsync(snapshot, CancellationToken.None);

        Assert.Equal("00" + "01000000" + "0700000000000000", Convert.ToHexString(result));
        Assert.Equal(StoredSnapshot, Convert.ToHexString(snapshot.ToArray()));
    }

    [Fact]
    public void A_stored_snapshot_must_keep_its_queues_and_scopes()
    {
        LockTable table = LockTable.Load(Convert.FromHexString(StoredQueuedSnapshot), default);
        Assert.Equal(StoredQueuedSnapshot, Convert.ToHexString(table.Save()));
        Assert.Equal([3L], Assert.Single(table.TakeWakeUps(LogIndex.Zero)).WakeUp.Turns);

        RenewResult bob = table.Apply(Scoped(Bob, 2, "s/"), 8, default);
        Assert.Equal([8L], bob.Tokens);
        Assert.Equal([9L], bob.Queues!.Turns);
    }

    [Theory]
    [InlineData("r/", "s/", true)]
    [InlineData("r/", "rs/", true)]
    [InlineData("r/", "r/", false)]
    [InlineData("5/", "5/r/", false)]
    [InlineData("5/r/", "5/", false)]
    [InlineData("r/", null, false)]
    [InlineData(null, "r/", false)]
    public void Scopes_must_exclude_each_other_if_they_overlap_and_a_node_of_the_last_release_always(
        string? first, string? second, bool areApart)
    {
        LockTable table = new();
        Assert.Equal([1L], table.Apply(Scoped(Ann, 1, first), 1, default).Tokens);
        Assert.Equal([areApart ? 2 : RenewResult.Taken], table.Apply(Scoped(Bob, 1, second), 2, default).Tokens);

        table.Apply(Renew(Ann, 2, [], releases: ["a"]), 3, default);
        Assert.Equal([areApart ? 2L : 4L], table.Apply(Scoped(Bob, 2, second), 4, default).Tokens);
        Assert.Equal([RenewResult.Taken], table.Apply(Scoped(Ann, 3, second), 5, default).Tokens);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_malformed_command_must_be_rejected_and_not_stop_the_stream(int version)
    {
        LockStateMachine machine = new(() => TimeSpan.Zero);
        byte[] valid = Convert.FromHexString(StoredRenew);
        byte[][] malformed =
        [
            .. Enumerable.Range(0, valid.Length).Select(length => valid[..length]),
            .. Enumerable.Range(1, version * ((StoredTrailer.Length / 2) - 1))
                .Select(length => Convert.FromHexString(StoredRenew + StoredTrailer[..(length * 2)])),
            [9],
            [.. valid[..^1], 0xFF],
            LockFormat.Encode(Renew(Ann, 1, [new string('x', LockLimits.NameBytes + 1)])),
            LockFormat.Encode(Renew(Ann, 1, ["a"]) with { Timeout = TimeSpan.Zero }),
        ];

        Assert.All(malformed, command => Assert.Throws<CommandRejectedException>(() => machine.Apply(command, default, version)));
        Assert.Equal(0UL, machine.StateHash());
    }

    [Fact]
    public Task The_state_machine_must_be_deterministic_and_read_its_samples() => StateMachineCheck.RunStrictAsync<byte[], byte[]>(
        () => new LockStateMachine(MonotonicClock.Read),
        commands:
        [
            LockFormat.Encode(Renew(Bob, 1, ["z", "b", "a"])),
            LockFormat.Encode(Renew(Ann, 1, ["a", "c"])),
            LockFormat.Encode(Renew(Bob, 2, ["d"], releases: ["b"])),
            [9],
            LockFormat.Encode(new LockCommand.Expire(Ann, 2)),
            LockFormat.Encode(Renew(Bob, 3, ["c"])),
            LockFormat.Encode(Scoped(Bob, 4, "r/")),
            LockFormat.Encode(Renew(Ann, 1, ["c", "a"]) with { Trailer = new([new(1, ""), new(0, "s/")], [new(2, "c"), new(3, "z")], []) }),
            LockFormat.Encode(Renew(Bob, 5, ["c"], releases: ["c"]) with { Trailer = new([new(1, "")], [], []) }),
            LockFormat.Encode(new LockCommand.PassOver(Ann, 8)),
            LockFormat.Encode(Renew(Ann, 2, ["c"]) with { Trailer = new([new(1, "")], [], [3]) }),
        ],
        samples: "Samples");

    [Fact]
    public void The_query_must_list_the_holder_and_the_sessions_of_one_system_and_keep_its_format()
    {
        LockTable table = new();
        table.Apply(Renew(Guid.Empty, 1, ["a"]), 1, TimeSpan.Zero);
        table.Apply(Renew(Ann, 1, ["b"]) with { Owner = "other" }, 2, TimeSpan.Zero);
        table.Apply(Renew(Bob, 1, ["a"]), 3, TimeSpan.Zero);
        const string Answer = "01000000" + "00000000000000000000000000000000" + "016E" + "0100000000000000" + "01";

        Assert.Equal([new(Guid.Empty, "n", 1, true), new(Bob, "n", 3, false)], table.List("a", "n"));
        Assert.Equal("010161016E", Convert.ToHexString(LockFormat.EncodeQuery("a", "n")));
        Assert.Equal(Answer, Convert.ToHexString(LockFormat.Encode(table.List("a", "x"))));
        Assert.Equal(table.List("a", "x"), LockFormat.DecodeSessions(Convert.FromHexString(Answer)));
    }

    private static LockCommand Decode(string hex, int version) => LockFormat.DecodeCommand(Convert.FromHexString(hex), version);

    /// <summary>Acquires "a"; without a scope, as release 0.3.0 does.</summary>
    private static LockCommand.Renew Scoped(Guid session, long sequence, string? scope) =>
        Renew(session, sequence, ["a"]) with { Trailer = scope is null ? null : new([new(0, scope)], [], []) };

    private static LockCommand.Renew Renew(Guid session, long sequence, string[] acquires, string[]? releases = null) =>
        new(session, sequence, Timeout, HoldsNothing: sequence == 1, "n", releases ?? [], acquires);
}
