namespace RaftActors.TestKit.Tests.Stores;

/// <summary><see cref="StateMachineCheck"/> with a state on disk.</summary>
[Trait("Tier", "Quick")]
public sealed class StoreCheckSpec : IDisposable
{
    private readonly string _samples = Directory.CreateTempSubdirectory("raft-samples-").FullName;

    public void Dispose() => Directory.Delete(_samples, recursive: true);

    [Theory]
    [InlineData(nameof(RegisterFlaw.Random), "Command 1", "clock, randomness")]
    [InlineData(nameof(RegisterFlaw.CountsInField), "Command 2", "restarted differs. Keep the whole state in the store")]
    [InlineData(nameof(RegisterFlaw.CachesAnswer), "Command 2", "received a copy of the store differs")]
    public async Task Mistake_must_be_named_with_its_command(string flaw, string where, string what)
    {
        string message = await FailureAsync(Enum.Parse<RegisterFlaw>(flaw));
        Assert.True(message.StartsWith(where) && message.Contains(what), message);
    }

    [Fact]
    public async Task Changed_schema_must_fail_on_the_old_sample()
    {
        await CheckAsync(RegisterFlaw.None);
        await CheckAsync(RegisterFlaw.None);
        Assert.Single(Directory.GetFiles(_samples, "*.json"));
        Assert.Contains("Keep the old logic", await FailureAsync(RegisterFlaw.OtherSchema));
    }

    private async Task<string> FailureAsync(RegisterFlaw flaw) =>
        (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync(flaw))).Message;

    private Task CheckAsync(RegisterFlaw flaw) => StateMachineCheck.RunStrictAsync(
        () => new Register(new StoreDisk { HasThreads = true }, flaw),
        [new Enter(1), new EnterTwice(2), new Enter(0), new Enter(3), new Enter(4)],
        [new Entered()],
        _samples);
}
