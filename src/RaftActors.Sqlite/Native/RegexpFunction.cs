using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Native;

/// <summary>
/// The operator REGEXP of one connection, into which EF Core translates <c>Regex.IsMatch</c>. A pattern is matched in linear time wherever
/// that is possible. One that needs backtracking has a timeout, because nothing else can interrupt a match.
/// </summary>
internal sealed unsafe class RegexpFunction
{
    /// <summary>For a client's own SQL. It is well below the default, so that members finish what has finished in a draft.</summary>
    public static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(5);

    public const string Advice = "Without lookarounds, backreferences and atomic groups, a pattern is matched in linear time";

    private const int MaxPatterns = 16;

    private static readonly TimeSpan SlowMatch = TimeSpan.FromMilliseconds(1);

    private readonly Dictionary<string, Regex> _patterns = new(StringComparer.Ordinal);

    public RegexpFunction(Database db)
    {
        delegate* unmanaged[Cdecl]<nint, int, nint*, void> call = &Call;
        fixed (byte* name = "regexp\0"u8)
        {
            db.Check(sqlite3_create_function(db.Handle, name, 2, EfFunctions.Flags, db.StateFor(this), call, 0, 0));
        }
    }

    /// <summary>The limit of one match. Set it before the first. The default is about the time that a command's steps may take.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The time of all matches so far that have backtracked excessively.</summary>
    public TimeSpan TimeOfSlowMatches { get; private set; }

    /// <summary>Asked before each match that backtracks, as SQLite's progress handler runs only once in hundreds of rows.</summary>
    public Func<bool>? MustStop { get; set; }

    /// <summary>Gets the message of the error before a timeout fails the statement.</summary>
    public Action<string>? OnTimeout { get; set; }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* arguments)
    {
        try
        {
            if (TextOf(arguments[0]) is { } pattern && TextOf(arguments[1]) is { } input)
            {
                Database.Target<RegexpFunction>(sqlite3_user_data(context)).Match(context, pattern, input);
            }
        }
        catch (ArgumentException)
        {
            // The message becomes that of a rejection, so it must not depend on the runtime.
            Fail(context, "invalid regular expression");
        }
        catch (Exception)
        {
            // Nothing may unwind through SQLite.
            sqlite3_result_error_nomem(context);
        }
    }

    private static string? TextOf(nint value) =>
        sqlite3_value_type(value) is Integer or Float or Text or Blob ? Encoding.UTF8.GetString(BytesOf(value)) : null;

    private static void Fail(nint context, string message)
    {
        fixed (byte* text = Utf8(message))
        {
            sqlite3_result_error(context, text, -1);
        }
    }

    private void Match(nint context, string pattern, string input)
    {
        Regex regex = RegexOf(pattern);
        bool backtracks = !regex.Options.HasFlag(RegexOptions.NonBacktracking);
        if (backtracks && MustStop?.Invoke() == true)
        {
            Fail(context, "interrupted");
            return;
        }

        try
        {
            long start = Stopwatch.GetTimestamp();
            sqlite3_result_int64(context, regex.IsMatch(input) ? 1 : 0);
            if (backtracks && Stopwatch.GetElapsedTime(start) is var time && time > SlowMatch)
            {
                TimeOfSlowMatches += time;
            }
        }
        catch (RegexMatchTimeoutException)
        {
            string message =
                FormattableString.Invariant($"a regular expression took over {Timeout.TotalSeconds} s for one value. {Advice}");
            OnTimeout?.Invoke(message);
            Fail(context, message);
        }
    }

    private Regex RegexOf(string pattern)
    {
        if (!_patterns.TryGetValue(pattern, out Regex? regex))
        {
            if (_patterns.Count == MaxPatterns)
            {
                _patterns.Clear();
            }

            _patterns[pattern] = regex = Compile(pattern);
        }

        return regex;
    }

    private Regex Compile(string pattern)
    {
        try
        {
            return new Regex(pattern, RegexOptions.CultureInvariant | RegexOptions.NonBacktracking, Regex.InfiniteMatchTimeout);
        }
        catch (NotSupportedException)
        {
            return new Regex(pattern, RegexOptions.CultureInvariant, Timeout);
        }
    }
}
