namespace RaftActors.Analyzers.Tests;

[Trait("Tier", "Quick")]
public sealed class HashOrderSpec
{
    private const string Members = """
        Dictionary<int, Job> _jobs = []; HashSet<int> _ids = []; Dictionary<int, double> _prices = []; List<int> _list = [];
        IDictionary<int, int> _hidden = new Dictionary<int, int>(); SortedSet<int> _sorted = []; ILogger _log; int _next;
        void Enqueue(int id) => _list.Add(id);
        void Forget(int id) { _jobs.Remove(id); _next--; }
        static int Head(IEnumerable<int> ids) => ids.First();
        static int Size(IEnumerable<int> ids) => ids.Count();
        IEnumerable<Job> Tried() => _jobs.Values.Where(job => job.Tries > 0);
        """;

    [Fact]
    public Task Uses_that_show_the_order_must_be_reported() => Sample.CheckHandlersAsync(
        """
        return _jobs.First(); // RAFT010
        return _jobs.Values.FirstOrDefault(job => job.Tries == 0); // RAFT010
        return _jobs.Values.MinBy(job => job.Tries); // RAFT010
        return _ids.Where(id => id > 0).Take(2).Sum(); // RAFT010
        return _jobs.Keys.ToArray(); // RAFT010
        return (from id in _ids where id > 0 select id).ToList(); // RAFT010
        _list = [.. _ids]; // RAFT010
        _list.AddRange(_ids); // RAFT010
        var ids = _ids.ToList(); return ids[0]; // RAFT010
        return string.Join(",", _ids); // RAFT010
        return _prices.Values.Sum(); // RAFT010
        return _hidden.Keys.Last(); // RAFT010
        return Head(_ids); // RAFT010
        return c.Names.ToImmutableHashSet().First(); // RAFT010
        return _ids.Aggregate(0, (hash, id) => hash * 31 + id); // RAFT010
        foreach (int id in _ids) { _list.Add(id); } // RAFT010
        foreach (int id in _ids) { Enqueue(id); } // RAFT010
        foreach (int id in _ids) { if (id > c.Count) { return id; } } // RAFT010
        foreach (int id in _ids) { _jobs.Remove(id); break; } // RAFT010
        foreach (var (_, job) in _jobs) { job.Id = _next++; } // RAFT010
        foreach (int id in _ids) { context.Schedule($"{id}", c, TimeSpan.Zero); } // RAFT010
        int hash = 0; foreach (int id in _ids) { hash = hash * 31 + id; } return hash; // RAFT010
        int hash = 0; foreach (int id in _ids) { hash ^= id; hash *= 31; } return hash; // RAFT010
        int left = 5; foreach (int id in _ids) { if (left >= id) { left -= id; } } return left; // RAFT010
        int last = 0; foreach (int id in _ids) { if (id > 3) { last = id; } } return last; // RAFT010
        var text = new StringBuilder(); foreach (int id in _ids) { text.Append(id); } return text.ToString(); // RAFT010
        List<int> ids = []; foreach (int id in _ids) { ids.Add(id); } return ids; // RAFT010
        return Ready().First();
        """,
        Members + "\nIEnumerable<int> Ready() { foreach (int id in _ids) { yield return id; } } // RAFT010");

    [Fact]
    public Task Uses_that_do_not_show_the_order_must_be_allowed() => Sample.CheckHandlersAsync(
        """
        return _jobs.Count + _jobs.Values.Sum(job => job.Tries) + _ids.Max() + _ids.Count(id => id > 0) + _jobs[1].Id + Size(_ids);
        return _ids.Any(id => id > 0) && _ids.Contains(1) && _jobs.Keys.All(_ids.Contains) && Tried().Any();
        return _jobs.Values.OrderBy(job => job.Id).First();
        return (from id in _ids orderby id select id).ToList();
        return _jobs.Values.FirstOrDefault(job => job.Id == c.Count) ?? _jobs.MinBy(pair => pair.Key).Value;
        return _jobs;
        return _jobs.Where(pair => pair.Key > 0).ToDictionary();
        _sorted = [.. _ids]; _ids.UnionWith(_jobs.Keys); _sorted = new SortedSet<int>(_jobs.Keys);
        return _sorted.First();
        return c.Lines.First();
        var local = new Dictionary<int, int>(); return local.First();
        var ids = _ids.ToList(); ids.Sort(); return ids;
        return _ids.Aggregate(0, (hash, id) => hash ^ (id * 31));
        _log.LogInformation("{Ids}", string.Join(",", _ids));
        foreach (int id in _ids.Where(id => id > 0).ToArray()) { _ids.Remove(id); Forget(id); context.Cancel($"{id}"); }
        List<int> old = []; foreach (int id in _ids) { old.Add(id); } foreach (int id in old) { _ids.Remove(id); } return old.Count;
        foreach (Job job in Tried()) { job.Tries = 0; job.History.Add(1); job.Retry(); _prices[job.Id] = 1; }
        int sum = 0, n = 0, max = 0; foreach (int id in _ids) { sum += id; n++; max = Math.Max(max, id); } return sum + n + max;
        int max = 0; foreach (int id in _ids) { if (id > max) { max = id; } } return max;
        foreach (int id in _ids) { if (_jobs.TryGetValue(id, out var job)) { return true; } }
        bool any = false; foreach (int id in _ids) { if (id > 0) { any = true; break; } } return any;
        foreach (int id in _ids) { _jobs[id] = new Job { Id = id }; _log.LogInformation("{Id}", id); }
        """,
        Members);
}
