using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>What clients have been told about one stream, and so what its list of numbers must look like.</summary>
internal sealed class StreamModel(string name)
{
    private const int Unknown = 0;
    private const int NotApplied = -1;

    // By the command's number: its place in the list, from 1, or one of the constants.
    private Dictionary<long, int> _outcomes = [];
    private HashSet<long> _reminders = [];

    // The date at which each command was first sent, and at which MinCount rose to each of its values.
    private Dictionary<long, DateTimeOffset> _begun = [];
    private List<(DateTimeOffset Since, int Count)> _counts = [];

    public string Name => name;

    /// <summary>The list when it was last checked. It may only grow.</summary>
    public long[] Verified { get; private set; } = [];

    /// <summary>The least length that a linearizable read may see from now on.</summary>
    public int MinCount => _counts is [.., var last] ? last.Count : 0;

    /// <summary>Timers that were set and have not fired.</summary>
    public IEnumerable<long> PendingTimers => Verified.Where(_reminders.Contains).Except(Verified.Select(n => -n));

    public void Begin(long number, bool setsTimer)
    {
        _outcomes[number] = Unknown;
        _begun.TryAdd(number, DateTimeOffset.UtcNow);
        if (setsTimer)
        {
            _reminders.Add(number);
        }
    }

    /// <summary>Checks the first event of a subscription that began when the list had <paramref name="count"/> numbers.</summary>
    public void VerifyNextEvent(int count, Booked next) =>
        ThrowUnless(next.Place == count + 1 && next.Number != Book.Poison, "subscription has a gap", () => $"{name}: {next} after {count}");

    public void Acknowledge(long number, int place)
    {
        _outcomes[number] = place;
        Reach(place);
    }

    /// <summary>Whether this history must have the command.</summary>
    public bool Demands(long number) => _outcomes.GetValueOrDefault(number) > 0;

    public void Refuse(long number) => _outcomes[number] = NotApplied;

    public void Read(int count, int minCountAtStart)
    {
        ThrowUnless(count >= minCountAtStart, "stale read", () => $"{name} answered {count} after {minCountAtStart}");
        Reach(count);
    }

    /// <summary>A copy that demands what this model demands now.</summary>
    public StreamModel Copy() => new(name)
    {
        _outcomes = new(_outcomes),
        _reminders = [.. _reminders],
        _begun = new(_begun),
        _counts = [.. _counts],
        Verified = Verified,
    };

    /// <summary>An earlier state. It demands what clients had seen before one time, and permits what they had sent up to another.</summary>
    public StreamModel Between(DateTimeOffset seen, DateTimeOffset sent)
    {
        StreamModel model = new(name) { _reminders = [.. _reminders], _counts = _counts.FindAll(count => count.Since < seen) };
        model.Verified = [.. Verified.Take(model.MinCount)];
        model._begun = _begun.Where(command => command.Value <= sent).ToDictionary();
        model._outcomes = model._begun.Keys.ToDictionary(n => n, n => _outcomes[n] <= model.MinCount ? _outcomes[n] : Unknown);
        return model;
    }

    /// <summary>Permits, but does not demand, the commands that <paramref name="later"/> knows beyond this copy of it.</summary>
    public StreamModel Permitting(StreamModel later)
    {
        StreamModel model = Copy();
        model._reminders.UnionWith(later._reminders);
        foreach ((long number, int outcome) in later._outcomes.Where(o => _outcomes.GetValueOrDefault(o.Key) == Unknown))
        {
            model._outcomes[number] = Math.Min(outcome, Unknown);
            model._begun.TryAdd(number, later._begun.GetValueOrDefault(number));
        }

        return model;
    }

    /// <param name="list">The answer to a linearizable read.</param>
    /// <param name="minCountAtStart"><see cref="MinCount"/> before that read began.</param>
    public void Verify(long[] list, int minCountAtStart)
    {
        VerifyPrefix(list, minCountAtStart);
        ThrowUnless(list.Length >= Verified.Length, "history changed", () => $"{name} has had more entries");
        Verified = list;
    }

    /// <summary>For an answer that may be stale, or that later answers have overtaken.</summary>
    public void VerifyPrefix(long[] list, int minCount)
    {
        ThrowUnless(list.Length >= minCount, "lost write", () => $"{name} has {list.Length} entries, not {minCount}");
        int same = list.CommonPrefixLength(Verified);
        ThrowUnless(
            same == Math.Min(list.Length, Verified.Length),
            "history changed",
            () => $"{name} had {Verified[same]} at place {same + 1} of {Verified.Length}, and now has {list[same]}");
        HashSet<long> seen = [];
        foreach (long number in list)
        {
            ThrowUnless(seen.Add(number), number < 0 ? "timer fired twice" : "applied twice", () => $"{number} in {name}");
            bool isExpected = number < 0
                ? seen.Contains(-number) && _reminders.Contains(-number)
                : _outcomes.GetValueOrDefault(number, NotApplied) != NotApplied;
            ThrowUnless(isExpected, "applied though refused or never sent", () => $"{number} in {name}");
        }

        foreach ((long number, int place) in _outcomes.Where(o => o.Value > 0 && o.Value <= list.Length))
        {
            ThrowUnless(list[place - 1] == number, "false answer", () => $"{number} was told place {place} in {name}: {list[place - 1]}");
        }

        // Even a stale answer has only committed commands.
        Reach(list.Length);
    }

    private void Reach(int count)
    {
        if (count > MinCount)
        {
            _counts.Add((DateTimeOffset.UtcNow, count));
        }
    }
}
