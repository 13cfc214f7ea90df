using RaftActors.Features.Commands;
using RaftActors.Features.Keys;
using RaftActors.Features.Machines;

namespace RaftActors.Features.Skips;

/// <summary>
/// On the leader: keeps one command that is sent again and again from occupying the stream with restoring its state. The state changes, so
/// the command may pass at any time. It is therefore tried one copy at a time, and refused only while it is over its share of time.
/// </summary>
internal sealed class RepeatedFailures(FeatureContext member) : Feature
{
    private const int MaxCommands = 16;

    // A command may cost a tenth of the time, after a first second.
    private const int Share = 10;
    private static readonly TimeSpan Allowance = TimeSpan.FromSeconds(1) * Share;
    private static readonly TimeSpan Negligible = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Retention = TimeSpan.FromMinutes(1);

    private readonly List<Suspect> _suspects = [];
    private FindKey? _lookup;
    private bool? _isKeyInUse;

    /// <summary>True while the outcome of a copy in the log is unknown, or whether the command's idempotency key has a result.</summary>
    public bool Holds(ReadOnlyMemory<byte> proposal)
    {
        if (member.Failure is not null || Find(proposal) is not { } suspect)
        {
            return false;
        }

        if (suspect.IsOnTrial || KeyOf(proposal) is not { } key)
        {
            return suspect.IsOnTrial;
        }

        if (_lookup?.Key != key)
        {
            _isKeyInUse = null;
            member.AskMachine(_lookup = new FindKey(key));
        }

        return _isKeyInUse is null;
    }

    /// <summary>Null if the command may go into the log.</summary>
    public string? Admit(ReadOnlyMemory<byte> proposal)
    {
        if (Find(proposal) is not { } suspect)
        {
            return null;
        }

        // The command may have passed under this key. Its repetition does not run, and must not be told that nothing was applied.
        bool mayHaveResult = KeyOf(proposal) is { } key && (key != _lookup?.Key || _isKeyInUse != false);
        _lookup = null;
        if (mayHaveResult)
        {
            return null;
        }

        if (suspect.PaidOffAt - Allowance - member.Now is { Ticks: > 0 } wait)
        {
            return $"{suspect.Reason} (it has failed repeatedly, and is not run again for {Math.Ceiling(wait.TotalSeconds)} s)";
        }

        suspect.IsOnTrial = true;
        member.Post(suspect);
        return null;
    }

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case CommandUndone undone when member.Leads:
                OnUndone(undone);
                break;
            case Suspect { IsOnTrial: true } appended:
                appended.TrialEnd = member.Raft.LastEntry.Index;
                Acquit();
                break;
            case EntriesApplied when _suspects.Count > 0:
                Acquit();
                break;
            case KeyFound found when ReferenceEquals(found.Lookup, _lookup):
                _isKeyInUse = found.IsInUse;
                break;
            case RoleChanged:
                _suspects.Clear();
                break;
        }
    }

    private static ReadOnlyMemory<byte> CommandIn(ReadOnlyMemory<byte> entry) => CommandEnvelope.TryRead(entry)?.Command ?? entry;

    private static string? KeyOf(ReadOnlyMemory<byte> entry) =>
        CommandEnvelope.TryRead(entry) is { Kind: EnvelopeKind.Idempotent } envelope ? envelope.Key : null;

    private void Acquit() => _suspects.RemoveAll(s => s.TrialEnd <= member.Raft.AppliedIndex || member.Now - s.PaidOffAt > Retention);

    private void OnUndone(CommandUndone undone)
    {
        _lookup = null;
        TimeSpan paidOffAt = member.Now;
        if (Find(undone.Entry) is { } known)
        {
            paidOffAt = (known.PaidOffAt > paidOffAt ? known.PaidOffAt : paidOffAt) + (undone.Cost * Share);
            _suspects.Remove(known);
        }

        if (undone.Cost >= Negligible)
        {
            _suspects.Add(new Suspect(CommandIn(undone.Entry).ToArray(), undone.Reason, paidOffAt));
            _suspects.RemoveRange(0, Math.Max(0, _suspects.Count - MaxCommands));
        }
    }

    private Suspect? Find(ReadOnlyMemory<byte> entry)
    {
        // Reading an envelope allocates its key, so the end is compared first.
        foreach (Suspect suspect in _suspects)
        {
            if (entry.Span.EndsWith(suspect.Command) && CommandIn(entry).Length == suspect.Command.Length)
            {
                return suspect;
            }
        }

        return null;
    }

    private sealed record FindKey(string Key) : MachineRequest
    {
        public override void Run(AppliedState state) =>
            state.Post(new KeyFound(this, state.Machine.HasFailed || state.Tables!.Get<IdempotencyTable>().Find(Key) is not null));
    }

    private sealed record KeyFound(FindKey Lookup, bool IsInUse) : IFeatureInput;

    /// <summary>As an input, it says that the pass which has admitted it is over.</summary>
    private sealed record Suspect(byte[] Command, string Reason, TimeSpan PaidOffAt) : IFeatureInput
    {
        public bool IsOnTrial { get; set; }

        /// <summary>The copy on trial is at or before this index.</summary>
        public LogIndex? TrialEnd { get; set; }
    }
}
