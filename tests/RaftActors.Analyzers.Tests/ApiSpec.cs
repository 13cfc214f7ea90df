namespace RaftActors.Analyzers.Tests;

/// <summary>Members of the framework that differ between nodes, beside similar ones that do not.</summary>
[Trait("Tier", "Quick")]
public sealed class ApiSpec
{
    [Fact]
    public Task Clocks_IDs_and_random_numbers_must_be_reported() => Sample.CheckHandlersAsync(
        """
        return DateTime.UtcNow < c.At; // RAFT001
        var unused = DateTimeOffset.Now; // RAFT001
        return DateTime.Today; // RAFT001
        return _time.GetUtcNow(); // RAFT001
        return Environment.TickCount64; // RAFT001
        return _watch.Elapsed; // RAFT001
        return context.Now.AddDays(1) > DateTime.UnixEpoch ? nameof(DateTime.UtcNow) : "";
        return Guid.NewGuid(); // RAFT002
        return Guid.CreateVersion7(context.Now); // RAFT002
        return c.Names.Select(_ => 0).Select(_ => (Func<Guid>)Guid.NewGuid); // RAFT002
        return new Guid(c.Name) == Guid.Empty;
        return Random.Shared.Next(); // RAFT003
        var random = new Random(); return random.Next(); // RAFT003
        return _seeded.Next(); // RAFT003
        return System.Security.Cryptography.RandomNumberGenerator.GetInt32(5); // RAFT003
        return c.Names.Shuffle(); // RAFT003
        var random = new Random(c.Count); return random.Next();
        return c.Name.GetHashCode(); // RAFT004
        return c.GetHashCode(); // RAFT004
        return HashCode.Combine(c.Count); // RAFT004
        return StringComparer.Ordinal.GetHashCode(c.Name); // RAFT004
        return c.Count.GetHashCode();
        """,
        "TimeProvider _time; Stopwatch _watch = Stopwatch.StartNew(); Random _seeded = new(5);");

    [Fact]
    public Task Culture_must_be_reported() => Sample.CheckHandlersAsync("""
        return c.Price.ToString(); // RAFT005
        return c.At.ToString("yyyy-MM-dd"); // RAFT005
        return $"{c.Name} {c.Price}"; // RAFT005
        return $"{c.Count:N0}"; // RAFT005
        return "at " + c.At; // RAFT005
        return string.Format("{0} {1} {2} {3}", 1, 2, 3, c.Price); // RAFT005
        return new StringBuilder().Append($"{c.Price}"); // RAFT005
        return decimal.Parse(c.Name); // RAFT005
        return DateTime.ParseExact(c.Name, "dd/MM/yyyy", null); // RAFT005
        return c.Names.Select(decimal.Parse); // RAFT005
        Order order = c; return $"{order}"; // RAFT005
        Order order = c; return order.ToString(); // RAFT005
        return (DateOnly.ParseExact(c.Name, "dd/MM/yyyy", CultureInfo.InvariantCulture), c.Names.Select(int.Parse));
        return Convert.ToDouble(c.Name); // RAFT005
        return c.Price.ToString(CultureInfo.CurrentCulture); // RAFT005
        return c.Name.ToUpper(); // RAFT005
        return c.Name.StartsWith("a"); // RAFT005
        return c.Name.Equals("a", StringComparison.CurrentCultureIgnoreCase); // RAFT005
        return c.Names.OrderBy(name => name); // RAFT005
        Array.Sort(c.Names); // RAFT005
        return new SortedSet<string>(c.Names); // RAFT005
        SortedDictionary<string, int> sorted = []; // RAFT005
        return c.Names.ToImmutableSortedSet(); // RAFT005
        return $"job/{c.Count} {c.Name} {c.At:O} {c.Count:X8} {Guid.Empty} {TimeSpan.Zero}" + c.Count + int.Parse(c.Name);
        return c.Price.ToString(CultureInfo.InvariantCulture) + string.Create(CultureInfo.InvariantCulture, $"{c.Price}");
        return FormattableString.Invariant($"{c.Name} {c.Price}") + Convert.ToDouble(c.Count).ToString("F1", CultureInfo.InvariantCulture);
        return c.Name.ToUpperInvariant().StartsWith('a') || c.Name.Contains("a") || c.Name.EndsWith("a", StringComparison.Ordinal);
        return c.Names.Order(StringComparer.Ordinal).OrderBy(name => name.Length).Max(name => name.Length);
        return (new SortedSet<string>(StringComparer.Ordinal), ImmutableSortedSet<string>.Empty.WithComparer(StringComparer.Ordinal));
        """);

    [Fact]
    public Task Environment_IO_and_tasks_must_be_reported() => Sample.CheckHandlersAsync(
        """
        return Environment.GetEnvironmentVariable("A"); // RAFT006
        return Environment.MachineName; // RAFT006
        return c.At.ToLocalTime(); // RAFT006
        return _configuration["Limit"]; // RAFT006
        return _setting;
        return File.ReadAllText("a"); // RAFT007
        File.AppendAllText("a", "b"); // RAFT007
        return new StreamReader("a"); // RAFT007
        return _http.GetStringAsync("a").Result; // RAFT007
        return new StreamReader(new MemoryStream()).ReadToEnd() + Path.Combine("a", "b");
        Task.Run(() => 1); // RAFT008
        Thread.Sleep(1); // RAFT008
        Parallel.For(0, 1, _ => { }); // RAFT008
        _ = NotifyAsync(); // RAFT008
        return _done.Task.Result; // RAFT008
        lock (_done) { _done.TrySetResult(1); }
        """,
        """
        IConfiguration _configuration; HttpClient _http; TaskCompletionSource<int> _done = new(); string _setting;
        public Shop(IConfiguration configuration) { _setting = configuration["Name"]; Directory.CreateDirectory(_setting); }
        async Task NotifyAsync() => await Task.Delay(1);
        """);

    [Fact]
    public Task Times_that_are_read_in_the_local_zone_must_be_reported() => Sample.CheckHandlersAsync("""
        context.Schedule("midnight", c, context.Now.Date.AddDays(1)); // RAFT006
        var today = context.Now.Date; return context.Now > today + TimeSpan.FromHours(9); // RAFT006
        DateTimeOffset? end = new DateTime(2030, 1, 1); // RAFT006
        return new DateTimeOffset(DateOnly.MaxValue.ToDateTime(default)); // RAFT006
        return context.Now.DateTime.ToUniversalTime(); // RAFT006
        context.Schedule("midnight", c, context.Now.UtcDateTime.Date.AddDays(1));
        context.Schedule("midnight", c, new DateTimeOffset(context.Now.Date.AddDays(1), TimeSpan.Zero));
        return context.Now > c.At || context.Now > new DateTime(2030, 1, 1, 0, 0, 0, DateTimeKind.Utc) || context.Now.Date > c.At;
        var day = context.Now.Date; day = DateTime.SpecifyKind(day, DateTimeKind.Utc); return context.Now > day;
        """);

    [Fact]
    public Task The_request_and_the_caches_of_the_node_must_be_reported() => Sample.CheckHandlersAsync(
        """
        return _request.HttpContext?.User.Identity?.Name; // RAFT006
        return Thread.CurrentPrincipal; // RAFT006
        return Activity.Current?.TraceId.ToString(); // RAFT006
        return _cache.TryGetValue(c.Name, out _); // RAFT006
        _log.LogInformation("{Trace}", Activity.Current?.Id);
        """,
        "Microsoft.AspNetCore.Http.IHttpContextAccessor _request; Microsoft.Extensions.Caching.Memory.IMemoryCache _cache; ILogger _log;");

    [Fact]
    public Task Statics_must_be_reported_if_anything_changes_them() => Sample.CheckHandlersAsync(
        """
        return ++s_next; // RAFT009
        return Interlocked.Increment(ref s_next); // RAFT009
        s_seen.Add(c.Name); // RAFT009
        var alias = s_seen; alias.Clear(); // RAFT009
        s_job.Retry(); // RAFT009
        return Limit; // RAFT009
        return s_blocked.Contains(c.Name); // RAFT009
        return s_neverChanged + s_prices[c.Name] + s_filled.Count;
        Interlocked.Increment(ref s_applied);
        return s_cache.GetOrAdd(c.Name, name => name.Length);
        return s_lazy ??= "a";
        s_buffer = new byte[1];
        """,
        """
        static int s_next, s_applied, s_neverChanged = 5; static string s_lazy; [ThreadStatic] static byte[] s_buffer;
        static readonly HashSet<string> s_seen = [], s_blocked = [], s_filled = []; static readonly Job s_job = new();
        static readonly Dictionary<string, int> s_prices = new() { ["a"] = 1 };
        static readonly ConcurrentDictionary<string, int> s_cache = [];
        public static int Limit { get; set; }
        static Shop() { s_filled.Add("a"); }
        public static void Configure() { Shop.Limit = 5; s_blocked.Add("a"); }
        """);

    [Fact]
    public Task Values_that_only_people_read_must_be_allowed() => Sample.CheckHandlersAsync(
        """
        _log.LogInformation($"{DateTime.UtcNow} {c.Price} on {Environment.MachineName}");
        Console.WriteLine("at " + DateTime.Now); Console.Error.WriteLine(c.Price); Debug.Assert(c.Count > 0, $"{c.Price}");
        Akka.Event.LoggingExtensions.Info(_akka, "{0}", Guid.NewGuid());
        long start = Stopwatch.GetTimestamp(); _duration.Record(Stopwatch.GetElapsedTime(start).TotalSeconds);
        var watch = Stopwatch.StartNew(); watch.Stop(); if (watch.ElapsedMilliseconds > 5) { _log?.LogWarning("Slow"); }
        var start = DateTime.UtcNow; Record(DateTime.UtcNow - start);
        Activity.Current?.SetTag("age", Age(c));
        using var scope = _log.BeginScope(new Dictionary<string, object> { ["Node"] = Environment.MachineName });
        return new Dictionary<string, object> { ["Node"] = Environment.MachineName }; // RAFT006
        throw new CommandRejectedException($"{c.Price:C} is too much at {DateTime.UtcNow}.");
        var now = DateTime.UtcNow; _log.LogInformation("{Now}", now); return now; // RAFT001
        if (DateTime.UtcNow > c.At) { _log.LogWarning("Late"); throw No(); } // RAFT001
        _log.LogInformation("{Id}", Create());
        """,
        """
        ILogger _log; Akka.Event.ILoggingAdapter _akka; Histogram<double> _duration; Guid _id;
        void Record(TimeSpan time) => _duration.Record(time.TotalSeconds);
        static TimeSpan Age(Order order) => DateTime.UtcNow - order.At;
        Guid Create() => _id = Guid.NewGuid(); // RAFT002
        """);
}
