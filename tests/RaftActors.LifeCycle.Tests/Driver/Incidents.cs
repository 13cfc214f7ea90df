using System.Text.RegularExpressions;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The causes that allow the <see cref="OnCall"/> operator to act. Without one, the service has to return by itself.</summary>
internal sealed partial class Incidents
{
    // By the full names of the streams. A bad timer may fire in any later step.
    private readonly HashSet<string> _withBadCommands = [];
    private readonly HashSet<string> _withBadTimers = [];
    private readonly HashSet<string> _withoutLeader = [];
    private readonly HashSet<Machine> _membersTwice = [];
    private readonly Dictionary<Machine, TimeSpan> _quarantinedAt = [];

    // By the address of a node that joins: the member that has admitted it, and when.
    private readonly Dictionary<string, (Machine Contact, TimeSpan At)> _joins = [];
    private readonly HashSet<Machine> _strays = [];
    private bool _hasFailedResend;
    private TimeSpan? _snapshotFailedAt;

    /// <summary>After a bad command, these streams have lost a leader, which may have been deciding about it.</summary>
    public IEnumerable<string> Undecided => HasFailedStores ? WithBadEntries : _withoutLeader;

    /// <summary>In this step, stores fail or a log is full. A leader then restarts, and forgets as much as if it had died.</summary>
    public bool HasFailedStores { get; set; }

    /// <summary>This step has sent a command that hangs or kills the process, without a script for it.</summary>
    public bool HasFatalCommand { get; set => (field, HasHadFatalCommand) = (value, HasHadFatalCommand || value); }

    /// <summary>A new member that gets the log in small pieces may reach that command before the decision to skip it.</summary>
    public bool HasHadFatalCommand { get; private set; }

    /// <summary>In this step, running nodes have not reached each other.</summary>
    public bool HasLostContact { get; set; }

    /// <summary>Machines that this step knows to be on the side of the majority.</summary>
    public HashSet<Machine> Innocent { get; } = [];

    /// <summary>A failed snapshot degrades its node only 10 s later, and until the next attempt, even if its cause is gone.</summary>
    public bool HasUnreportedFailure => EventLoop.Current.Now - _snapshotFailedAt < TimeSpan.FromSeconds(12);

    private IEnumerable<string> WithBadEntries => _withBadCommands.Union(_withBadTimers);

    public bool MayBeDowned(Machine machine, string address, bool wasKilled) =>
        !Innocent.Contains(machine) && (HasLostContact || (wasKilled && _membersTwice.Contains(machine))
            || IsJoinForgotten(machine, address)
            || (_quarantinedAt.TryGetValue(machine, out TimeSpan at) && EventLoop.Current.Now - at < TimeSpan.FromMinutes(1)));

    public void OnLogged(Machine machine, string line)
    {
        _snapshotFailedAt = line.Contains("no snapshot was taken", StringComparison.Ordinal) ? EventLoop.Current.Now : _snapshotFailedAt;

        // Akka.Remote can quarantine a running node after a single failed connection, or when a late handshake of its predecessor
        // arrives. Either end is downed soon, which may be in the next step.
        _hasFailedResend |= line.Contains("Unable to fulfill resend request", StringComparison.Ordinal);
        if ((HasLostContact || _hasFailedResend) && line.Contains("There is a quarantine between", StringComparison.Ordinal))
        {
            _quarantinedAt[machine] = EventLoop.Current.Now;
        }

        if (line.Contains("an earlier process at its address is a member too", StringComparison.Ordinal))
        {
            _membersTwice.Add(machine);
        }

        if (line.Contains("is in a second Akka.Cluster", StringComparison.Ordinal))
        {
            _strays.Add(machine);
        }

        if (line.Contains("is JOINING", StringComparison.Ordinal) && Joiner().Match(line) is { Success: true } join)
        {
            _joins[join.Groups[1].Value] = (machine, EventLoop.Current.Now);
        }
    }

    /// <summary>A command may have stopped a stream until the operator skips it.</summary>
    public bool MayNeedSkip => Undecided.Any() || HasFatalCommand;

    /// <summary>Such timers throw in every build, so the stream with this full name keeps them, and stays degraded.</summary>
    public bool HasBadTimers(string? name) => name is not null && _withBadTimers.Contains(name);

    public void OnBadCommand(string name, bool isTimer) => (isTimer ? _withBadTimers : _withBadCommands).Add(IAppClient.FullNameOf(name));

    public void OnLeadersLost(IEnumerable<string> names) => _withoutLeader.UnionWith(names.Intersect(WithBadEntries));

    public void OnStepEnded()
    {
        _withBadCommands.Clear();
        _withoutLeader.Clear();
        Innocent.Clear();
        (HasFatalCommand, HasLostContact, HasFailedStores) = (false, false, false);
    }

    [GeneratedRegex(@"@([^\]]+)\] is JOINING")]
    private static partial Regex Joiner();

    /// <summary>The member that has admitted it may have died before it told another. The joiner finds that out within seconds.</summary>
    private bool IsJoinForgotten(Machine machine, string address) => _strays.Contains(machine)
        && _joins.TryGetValue(address, out var join) && join.Contact.IsKilled && EventLoop.Current.Now - join.At < TimeSpan.FromSeconds(30);
}
