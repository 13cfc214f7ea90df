namespace RaftActors.Analyzers.Tests;

[Trait("Tier", "Quick")]
public sealed class LateRejectionSpec
{
    private const string Members = """
        int _total; HashSet<string> _seats = []; Dictionary<int, Job> _jobs = []; ImmutableList<int> _fixed = [];
        [NonSerialized] int _cached; [field: NonSerialized] int Seen { get; set; }
        static void Validate(Order order) { if (order.Count < 0) { throw No(); } }
        static void Require(bool condition) { if (!condition) { throw No(); } }
        void Count() => _total++;
        static void Touch(Job job) => job.Tries++;
        Job Find(int id) => _jobs.TryGetValue(id, out var job) ? job : throw No();
        bool TryFind(int id, out Job job) => _jobs.TryGetValue(id, out job);
        bool TryTake(int n) { if (_total < n) { return false; } _total -= n; return true; }
        static void Fill(Job job, Order order) { job.Tries = 1; Validate(order); }
        """;

    [Fact]
    public Task Change_that_a_rejection_can_follow_must_be_reported() => Sample.CheckHandlersAsync(
        """
        _total += c.Count; if (_total < 0) { throw new CommandRejectedException("No."); } // RAFT011
        _seats.Add(c.Name); Validate(c); // RAFT011
        Count(); return Find(1); // RAFT011
        if (c.Count > 0) { _jobs[1] = new Job(); } return c.Name ?? throw No(); // RAFT011
        var job = Find(1); job.Tries++; Validate(c); // RAFT011
        var (from, to) = (new Job(), Find(2)); to.Retry(); Validate(c); // RAFT011
        (Job from, Job to) = (Find(1), new Job()); from.Retry(); Validate(c); // RAFT011
        var (from, to) = (new Job(), Find(2)); from.Retry(); Validate(c);
        if (_jobs.TryGetValue(1, out var job)) { job.Retry(); } Validate(c); // RAFT011
        if (_jobs.GetValueOrDefault(1) is { } job) { Touch(job); } Validate(c); // RAFT011
        foreach (Job job in _jobs.Values.ToList()) { job.Tries = 0; } Validate(c); // RAFT011
        foreach (string name in c.Names) { if (name == "") { throw No(); } _seats.Add(name); } // RAFT011
        foreach (string name in c.Names) { if (!_seats.Add(name)) { throw No(); } } // RAFT011
        if (!_seats.Add(c.Name)) { throw No(); } Validate(c); // RAFT011
        _total++; context.Schedule("a", c, TimeSpan.Zero); // RAFT011
        switch (c.Count) { case 1: (_total, _) = (1, 2); break; } Validate(c); // RAFT011
        Late(_jobs[1], c);
        """,
        Members + "\nstatic void Late(Job job, Order order) { job.Tries++; Validate(order); } // RAFT011");

    [Fact]
    public Task Change_that_no_rejection_can_follow_must_be_allowed() => Sample.CheckHandlersAsync(
        """
        Validate(c); context.Schedule("a", c, TimeSpan.Zero); _total++; return _jobs[1] = new Job();
        _jobs[2] = Find(1);
        return c.Count > 0 ? _total = c.Count : throw No();
        if (c.Count > 0) { _total++; return 1; } throw No();
        switch (c.Count) { case 1: _total++; break; default: throw No(); }
        return c.Count switch { 1 => _total++, _ => throw No() };
        if (!_seats.Add(c.Name)) { throw No(); }
        if (_seats.Remove(c.Name)) { return 1; } throw No();
        bool removed = _jobs.Remove(1, out var job); if (!removed) { throw No(); }
        Require(_seats.Add(c.Name));
        if (!TryTake(c.Count)) { throw No(); }
        TryFind(1, out var job); Validate(c);
        _total += c.Count; if (_total > 9) { _total -= c.Count; throw No(); }
        foreach (string name in c.Names) { Validate(c); } foreach (string name in c.Names) { _seats.Add(name); }
        foreach (string name in c.Names) { if (name == "") { _total++; return 1; } Validate(c); }
        var job = new Job { Tries = 1 }; job.Retry(); job.History.Add(1); Fill(job, c); _jobs[1] = job;
        if (!_jobs.TryGetValue(1, out var job)) { job = new Job(); job.Retry(); Validate(c); }
        var copy = _seats.ToList(); copy.Add("a"); var more = _fixed.Add(1); int total = _total; total++; c.Lines.Clear(); Validate(c);
        _cached++; Seen++; Validate(c);
        _total++; try { Validate(c); } catch (CommandRejectedException) { }
        try { _seats.Add(c.Name); _total = checked(_total + 1); } catch (OverflowException) { throw No(); }
        _total++; throw Bug();
        """,
        Members);
}
