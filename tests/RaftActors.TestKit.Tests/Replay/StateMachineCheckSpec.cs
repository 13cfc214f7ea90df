using System.Text;
using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Replay;

/// <summary>One call finds each of the usual mistakes, and none where there is none.</summary>
[Trait("Tier", "Quick")]
public sealed class StateMachineCheckSpec : IDisposable
{
    private readonly string _samples = Directory.CreateTempSubdirectory("raft-samples-").FullName;

    public enum Flaw { None, Random, UnsavedField, LoadMerges, HashOrder, QueryWrites, RejectsLate, BadResult, Throws, NewLogic, Versioned }

    public void Dispose() => Directory.Delete(_samples, recursive: true);

    [Theory]
    [InlineData(Flaw.Random, "Command 1", "clock, randomness")]
    [InlineData(Flaw.UnsavedField, "Command 2", "Save and Load must cover")]
    [InlineData(Flaw.LoadMerges, "Command 3", "Load must replace")]
    [InlineData(Flaw.HashOrder, "Command 4", "order of a Dictionary")]
    [InlineData(Flaw.QueryWrites, "Command 1", "changed the state")]
    [InlineData(Flaw.RejectsLate, "Command 5", "Validate before")]
    [InlineData(Flaw.BadResult, "Command 1", "MemoryStream")]
    [InlineData(Flaw.Throws, "Command 3", "divide by zero")]
    public async Task Mistake_must_be_named_with_its_command(Flaw flaw, string where, string what)
    {
        string message = await FailureAsync(flaw);
        Assert.True(message.StartsWith(where) && message.Contains(what), message);
        Assert.Empty(Directory.GetFiles(_samples));
    }

    [Fact]
    public async Task Changed_logic_must_fail_on_the_old_sample_unless_it_is_versioned()
    {
        await CheckAsync(Flaw.None);
        await CheckAsync(Flaw.None);
        string sample = Assert.Single(Directory.GetFiles(_samples, "*.json"));
        await File.WriteAllTextAsync(sample, (await File.ReadAllTextAsync(sample)).ReplaceLineEndings("\r\n"), Encoding.Unicode);

        Assert.Contains("Keep the old logic", await FailureAsync(Flaw.NewLogic));
        await CheckAsync(Flaw.Versioned);

        Assert.Equal(2, Directory.GetFiles(_samples, "*.json").Length);
        Assert.Contains("must never fall", await FailureAsync(Flaw.None));
    }

    [Theory]
    [InlineData("""Shop/Put {"Name":"a"}""", "[FormerName(\"Name\")]")]
    [InlineData("Shop/Set {}", "[FormerName(\"Set\")]")]
    public async Task Sample_that_no_longer_loads_must_be_named(string stored, string expected)
    {
        string command = Convert.ToBase64String([3, .. Encoding.UTF8.GetBytes(stored)]);
        await File.WriteAllTextAsync(
            Path.Combine(_samples, "old.json"),
            $$"""{ "Version": 0, "Steps": [{ "Text": "", "Command": "{{command}}", "Result": "AA==" }], "Snapshot": null }""");
        string message = await FailureAsync(Flaw.None);
        Assert.True(message.Contains("old.json, command 1") && message.Contains(expected), message);
    }

    [Fact]
    public async Task Streamed_snapshots_must_be_checked_too()
    {
        await StateMachineCheck.RunStrictAsync(() => new OneByte(), [100, 100], samples: _samples);
        await StateMachineCheck.RunStrictAsync(() => new OneByte(), [1], samples: _samples);
        await Assert.ThrowsAsync<StateMachineCheckException>(() => StateMachineCheck.RunStrictAsync(() => new OneByte(), [300, 1]));
    }

    private async Task<string> FailureAsync(Flaw flaw) =>
        (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync(flaw))).Message;

    private Task CheckAsync(Flaw flaw) => StateMachineCheck.RunStrictAsync(
        () => new Shelf(flaw), [new Put("a", 1), new Put("b", 2), new Put("a", 0), new Put("c", 3), new Put("d", -1)], ["b"], _samples);

    private sealed record Put(string Key, int Value);

    private sealed class Shelf(Flaw flaw) : IStateMachine<Put, object>, ISnapshotOf<Dictionary<string, long>>
    {
        private Dictionary<string, long> _items = [];
        private int _calls;

        public int StateMachineVersion => flaw == Flaw.Versioned ? 1 : 0;

        public object Apply(Put command, EntryId id, int version) =>
            Apply(flaw == Flaw.NewLogic || version > 0 ? command with { Value = command.Value * 2 } : command);

        public object Apply(Put command)
        {
            _items.Remove(command.Key);
            if (command.Value > 0 || flaw == Flaw.RejectsLate)
            {
                _items[command.Key] = flaw == Flaw.Random ? Random.Shared.NextInt64() : command.Value;
            }

            return flaw switch
            {
                _ when command.Value < 0 => throw new CommandRejectedException("negative"),
                Flaw.UnsavedField => ++_calls,
                Flaw.HashOrder => _items.Keys.First(),
                Flaw.BadResult => new MemoryStream(),
                Flaw.Throws => 1 / command.Value,
                _ => _items.Count,
            };
        }

        public object Query(object query) => flaw == Flaw.QueryWrites ? _items.TryAdd((string)query, 0) : _items.ContainsKey((string)query);

        public Dictionary<string, long> Save() => _items;

        public void Load(Dictionary<string, long> state) => _items = flaw == Flaw.LoadMerges ? state.Union(_items).ToDictionary() : state;
    }

    private sealed class OneByte : IStateMachine<int, int>, IStreamedSnapshots
    {
        private int _sum;

        public int Apply(int command) => _sum += command;

        public Task SaveSnapshotAsync(Stream destination, CancellationToken token) => destination.WriteAsync([(byte)_sum], 0, 1, token);

        public Task LoadSnapshotAsync(Stream source, CancellationToken token) => Task.FromResult(_sum = source.ReadByte());
    }
}
