using RaftActors.Coordination.Table;
using RaftActors.TestKit;

namespace RaftActors.Coordination.Tests;

/// <summary>What the voters decide, and the bytes that they store.</summary>
public sealed class LockTableSpec
{
    private const string StoredRenew = "01" + "01000000000000000000000000000000" + "0200000000000000" + "204E0000" + "00" + "016E"
        + "01000000" + "0178" + "02000000" + "0161" + "02C3A4";

    private const string StoredExpire = "02" + "01000000000000000000000000000000" + "0700000000000000";
    private const string StoredResult = "00" + "02000000" + "0700000000000000" + "0000000000000000";

    private const string StoredSnapshot = "01" + "01000000" + "01000000000000000000000000000000" + "0100000000000000" + "0700000000000000"
        + "204E0000" + "016E" + "01000000" + "0161" + "0700000000000000";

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

        Assert.Equal(1, table.Apply(Assert.Single(table.Overdue(Timeout)).Command));
        Assert.Equal([restored + 9], table.Apply(Renew(Bob, 2, ["a"]), restored + 9, Timeout).Tokens);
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
        LockCommand.Expire overtaken = Assert.Single(table.Overdue(Timeout)).Command;

        table.Apply(Renew(Ann, 2, []), 2, Timeout);
        Assert.Equal(0, table.Apply(overtaken));
        Assert.Equal(1, table.Apply(Assert.Single(table.Overdue(Timeout * 2)).Command));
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
        LockCommand.Renew renew = Assert.IsType<LockCommand.Renew>(LockFormat.DecodeCommand(Convert.FromHexString(StoredRenew + "FF")));
        Assert.Equal(Renew(Ann, 2, []) with { Releases = renew.Releases, Acquires = renew.Acquires }, renew);
        Assert.Equal(["x"], renew.Releases);
        Assert.Equal(["a", "ä"], renew.Acquires);
        Assert.Equal(StoredRenew, Convert.ToHexString(LockFormat.Encode(renew)));

        Assert.Equal(new LockCommand.Expire(Ann, 7), LockFormat.DecodeCommand(Convert.FromHexString(StoredExpire)));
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
        Assert.Contains("Upgrade this node", Assert.Throws<InvalidDataException>(() => LockTable.Load([2], loaded)).Message);
    }

    [Fact]
    public void A_malformed_command_must_be_rejected_and_not_stop_the_stream()
    {
        LockStateMachine machine = new(() => TimeSpan.Zero);
        byte[] valid = Convert.FromHexString(StoredRenew);
        byte[][] malformed =
        [
            .. Enumerable.Range(0, valid.Length).Select(length => valid[..length]),
            [9],
            [.. valid[..^1], 0xFF],
            LockFormat.Encode(Renew(Ann, 1, [new string('x', LockLimits.NameBytes + 1)])),
            LockFormat.Encode(Renew(Ann, 1, ["a"]) with { Timeout = TimeSpan.Zero }),
        ];

        Assert.All(malformed, command => Assert.Throws<CommandRejectedException>(() => machine.Apply(command, default)));
        Assert.Equal(0UL, machine.StateHash());
    }

    [Fact]
    public Task The_state_machine_must_be_deterministic_and_read_its_samples() => StateMachineCheck.RunAsync<byte[], byte[]>(
        () => new LockStateMachine(MonotonicClock.Read),
        commands:
        [
            LockFormat.Encode(Renew(Bob, 1, ["z", "b", "a"])),
            LockFormat.Encode(Renew(Ann, 1, ["a", "c"])),
            LockFormat.Encode(Renew(Bob, 2, ["d"], releases: ["b"])),
            [9],
            LockFormat.Encode(new LockCommand.Expire(Ann, 2)),
            LockFormat.Encode(Renew(Bob, 3, ["c"])),
        ],
        samples: "Samples");

    private static LockCommand.Renew Renew(Guid session, long sequence, string[] acquires, string[]? releases = null) =>
        new(session, sequence, Timeout, HoldsNothing: sequence == 1, "n", releases ?? [], acquires);
}
