using System.Text;
using RaftActors.Internal.Client.Codecs;

namespace RaftActors.TestKit.Tests.Replay;

/// <summary>A check in which a handler only ever rejected has said nothing about that handler.</summary>
[Trait("Tier", "Quick")]
public sealed class NeverAcceptedSpec : IDisposable
{
    private readonly string _samples = Directory.CreateTempSubdirectory("raft-samples-").FullName;

    private interface IDeskCommand;

    public void Dispose() => Directory.Delete(_samples, recursive: true);

    [Fact]
    public async Task Handler_that_reads_the_system_clock_must_not_pass_by_rejecting_everything()
    {
        string message = await FailureAsync(systemClock: true, new Borrow(), new GiveBack(), new Borrow(), new GiveBack());

        Assert.StartsWith("No GiveBack was ever accepted. Command 2,", message);
        Assert.Contains("rejected: The loan is over.", message);
        Assert.Contains("IApplyContext.Now", message);
        Assert.Empty(Directory.GetFiles(_samples));
    }

    [Fact]
    public async Task Every_such_type_must_be_named()
    {
        string message = await FailureAsync(systemClock: false, new GiveBack(), new Extend());

        Assert.True(message.Contains("No GiveBack was") && message.Contains("No Extend was"), message);
    }

    [Fact]
    public Task Rejections_must_pass_if_one_command_of_their_type_is_accepted() =>
        CheckAsync(systemClock: false, new GiveBack(), new Borrow(), new GiveBack(), new GiveBack());

    [Fact]
    public async Task Sample_with_a_type_that_was_only_rejected_must_pass_and_excuse_no_such_type_in_the_list()
    {
        await CheckAsync(systemClock: false, new Borrow());
        string command = Convert.ToBase64String([3, .. Encoding.UTF8.GetBytes("Shop/Extend {}")]);
        string rejection = Convert.ToBase64String(ObjectCodec.EncodeRejection("No."));
        await File.WriteAllTextAsync(
            Path.Combine(_samples, "old.json"),
            $$"""{ "Version": 0, "Steps": [{ "Text": "", "Command": "{{command}}", "Result": "{{rejection}}" }], "Snapshot": null }""");

        await CheckAsync(systemClock: false, new Borrow());
        Assert.Matches("(?s)^No Extend was.*No GiveBack was", await FailureAsync(systemClock: false, new Extend(), new GiveBack()));
    }

    private async Task<string> FailureAsync(bool systemClock, params IDeskCommand[] commands) =>
        (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync(systemClock, commands))).Message;

    private Task CheckAsync(bool systemClock, params IDeskCommand[] commands) =>
        StateMachineCheck.RunStrictAsync(() => new Desk(systemClock), commands, samples: _samples);

    private sealed record Borrow : IDeskCommand, ICommand<bool>;

    private sealed record GiveBack : IDeskCommand, ICommand<bool>;

    private sealed record Extend : IDeskCommand, ICommand<bool>;

    private sealed class Desk(bool systemClock)
        : IStateMachine<IDeskCommand>, ITimedApply<Borrow, bool>, ITimedApply<GiveBack, bool>, IApply<Extend, bool>
    {
        private DateTimeOffset? _due;

        public bool Apply(Borrow command, IApplyContext context) => (_due = context.Now.AddMinutes(1)) is not null;

        public bool Apply(GiveBack command, IApplyContext context) => (systemClock ? DateTimeOffset.UtcNow : context.Now) < _due
            ? (_due = null) is null
            : throw new CommandRejectedException("The loan is over.");

        public bool Apply(Extend command) => throw new CommandRejectedException("Loans cannot be extended.");
    }
}
