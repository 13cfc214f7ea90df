using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Tables;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>The same entries give the same tables in memory and on disk, however they are batched and whatever a crash loses.</summary>
public sealed class TableStoragesSpec
{
    private const int Entries = 2500;
    private const int KeyLimit = 4000;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Member_on_disk_must_decide_and_publish_like_one_in_memory(int seed)
    {
        Random random = new(seed);
        List<(Func<TableMember, string> Apply, string Decision, string State)> log = Record(random);
        MemoryRecords records = new();
        TableMember member = Limited(new(records));
        var commits = new[] { (Applied: 0, records.Content) }.ToList();
        for (int applied = 0; applied < Entries;)
        {
            int end = Math.Min(Entries, applied + 1 + random.Next(random.Next(10) == 0 ? 300 : 8));
            member.Batch(() =>
            {
                for (; applied < end; applied++)
                {
                    Assert.Equal((applied, log[applied].Decision), (applied, log[applied].Apply(member)));
                }
            });
            commits.Add((applied, records.Content));
            Assert.Equal(log[applied - 1].State, StateOf(member, applied));

            // The log is compacted between two batches.
            if (random.Next(20) == 0)
            {
                member.Ineffective.ForgetUpTo(new LogIndex(Math.Max(0, applied - 400)));
                member.Publish();
            }

            if (random.Next(8) == 0)
            {
                int lost = random.Next(Math.Min(3, commits.Count - 1));
                commits.RemoveRange(commits.Count - lost, lost);
                (applied, records.Content) = commits[^1];
                member = random.Next(2) == 0 ? Limited(new(records, applied)) : member;
                member.Open(applied);
                Assert.Equal(log[applied - 1].State, StateOf(member, applied));
                commits.RemoveRange(0, commits.Count - 1);
            }
        }
    }

    private static TableMember Limited(TableMember member)
    {
        member.Options = TableMember.Defaults with { MaxIdempotencyBytes = KeyLimit, MaxTimerBytes = 1200 };
        return member;
    }

    /// <summary>Applies random entries in memory. Both storages share their logic, so a plain list checks the keys.</summary>
    private static List<(Func<TableMember, string>, string, string)> Record(Random random)
    {
        TableMember member = Limited(new());
        List<(Func<TableMember, string>, string, string)> log = [];
        List<IdempotencyTable.Record> keys = [];
        List<ulong> sessions = [1];
        (long time, long retention) = (1000, 200);
        for (int next = 1; next <= Entries; next++)
        {
            time += random.Next(400) == 0 ? 5000 : random.Next(-1, 3);
            retention = random.Next(150) == 0 ? random.Next(1, 600) : retention;
            (int index, long stamp, long kept, int kind, int number) = (next, time, retention, random.Next(20), random.Next(100));
            (string key, string timer, byte[] bytes) = ($"ké{random.Next(300)}", $"t{random.Next(30)}\uFFFD", new byte[random.Next(30)]);
            random.NextBytes(bytes);
            ulong session = sessions[^random.Next(1, Math.Min(6, sessions.Count) + 1)];
            ulong serial = number == 0 ? ulong.MaxValue - 1 : (ulong)Math.Max(1, ((index - (long)session) / 6) + random.Next(-3, 3));
            TimeSpan clock = TimeSpan.FromMilliseconds(stamp);
            byte[]? due = member.Timers.Collect(time + 5, 3, long.MaxValue).LastOrDefault();
            SessionControl control = (number % 8) switch
            {
                < 2 => SessionControl.Open(new(TimeSpan.FromMilliseconds(40 + number), 4, 5, 40), clock),
                2 => SessionControl.Close(session, clock),
                3 or 4 => SessionControl.KeepAlive(session, clock),
                _ => SessionControl.Clock(clock),
            };
            Func<TableMember, string> apply = kind switch
            {
                < 8 => m => Note(m, index, m.UseKey(key, stamp, kept, bytes, number < 50 ? "A/B " : null, number == 7 ? (byte)1 : (byte)0)),
                < 11 => m => Run(() => m.Timers.Schedule(timer, stamp + number, bytes)),
                11 => m => Run(() => m.Timers.Cancel(number < 50 ? timer : timer[..^1] + "\uD800")),
                < 14 when due is not null => m => Note(m, index, m.Tables.Admit(CommandEnvelope.Read(due) with { Time = stamp })),
                < 15 => m => Note(m, index, m.Tables.Admit(new(null, 0, EnvelopeKind.Reader, (number % 5) - 1, $"r{number % 3}", default))),
                15 => m => $"{m.Sessions.Control(new LogIndex(index), control).Decision}",
                _ => m => $"{m.UseSession(index, session, serial, bytes)}",
            };

            string decision = "";
            member.Batch(() => decision = apply(member));
            log.Add((apply, decision, StateOf(member, index)));
            sessions.AddRange(member.Sessions.IsOpen((ulong)index) ? [(ulong)index] : []);
            if (kind < 8)
            {
                keys.RemoveAll(k => k.Time <= member.Time - kept);
                Assert.Equal(keys.Exists(k => k.Key == key), decision.StartsWith("in use", StringComparison.Ordinal));
                keys.AddRange(decision == "applied" ? [new(member.Time, (ulong)stamp, key, bytes)] : []);
                long size = 0;
                Assert.Equal(Enumerable.Reverse(keys).FirstOrDefault(k => (size += k.Size) >= KeyLimit)?.Time, member.KeysBlockedBy);
                Assert.Equal(keys.Aggregate(0UL, (sum, k) => sum + k.Digest), member.Tables.Get<IdempotencyTable>().Digest);
            }
        }

        return log;
    }

    private static string Run(Action change)
    {
        change();
        return "";
    }

    private static string Note(TableMember member, int index, NotApplied? verdict)
    {
        if (verdict is not null)
        {
            member.Ineffective.Add(new LogIndex(index));
        }

        return verdict is KeyInUse { First: var first }
            ? $"in use {first.Key} {first.Time} {first.Command} {first.Outline ?? "none"} {Convert.ToHexString(first.Reply)}"
            : verdict?.GetType().Name ?? "applied";
    }

    private static string StateOf(TableMember member, int applied) => string.Join(
        '\n',
        $"{applied}: {member.Tables.Digest} {member.Time} {member.KeysBlockedBy} {member.TimerState} {member.Timers.LastId}",
        string.Join(' ', member.Timers.Collect(member.Time + 60, 100, 1500).Select(Convert.ToHexString)),
        string.Join(' ', member.Readers.Positions),
        string.Join(' ', member.Readers.Ineffective.Within(new LogIndex(Math.Max(1, applied - 399)), new LogIndex(Entries))),
        $"{member.Sessions.NextClock} {Convert.ToHexString(member.Sessions.Encode())}");
}
