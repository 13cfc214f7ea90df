using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>A command text that is drawn from Grammar.txt, with parameters of all styles and types in a random order.</summary>
internal sealed class DrawnSql
{
    private const int MaxDepth = 8;

    private static readonly Regex Reference = new(@"<(?<rule>[a-z]+)(?<optional>\?)?>", RegexOptions.None, Regex.InfiniteMatchTimeout);
    private static readonly Dictionary<string, List<string>> Rules = ReadRules();
    private static readonly DateTime Time = new DateTime(2031, 2, 3, 4, 5, 6, 789, DateTimeKind.Utc).AddTicks(1234);

    private static readonly object[] Values =
    [
        DBNull.Value, 1, 2L, (short)3, (byte)4, (sbyte)-5, (ushort)6, 7u, ulong.MaxValue, long.MinValue, true, 'x', 1.1f, 1.0 / 3, -0.0,
        double.PositiveInfinity, double.NaN, 12.3400m, "", "text", "a\0b", "é😀", "\ud800", "17", Array.Empty<byte>(), "bytes"u8.ToArray(),
        DayOfWeek.Friday, Wide.Largest, new Guid("0123456789:;<=>?"u8), Time, new DateTimeOffset(Time).ToOffset(TimeSpan.FromHours(2)),
        DateOnly.FromDateTime(Time), TimeOnly.FromDateTime(Time), Time.TimeOfDay,
    ];

    private readonly Random _random;
    private readonly List<SqliteParameter> _parameters = [];
    private readonly bool _isNumbered;

    /// <param name="random">The source of all choices.</param>
    /// <param name="start">A text that may refer to rules.</param>
    public DrawnSql(Random random, string start)
    {
        _random = random;
        IsScript = start == "<script>";

        // Microsoft.Data.Sqlite wants the numbers of each statement without gaps.
        _isNumbered = !IsScript && random.Next(2) == 0;
        Text = Expand(start, 0, mayBind: true);
        if (random.Next(10) == 0)
        {
            _parameters.Add(new("unused", new object()));
        }

        Parameters = [.. _parameters];
        random.Shuffle(Parameters);
    }

    private enum Wide : ulong
    {
        Largest = ulong.MaxValue,
    }

    public string Text { get; }

    public bool IsScript { get; }

    public SqliteParameter[] Parameters { get; }

    public override string ToString() =>
        Text + string.Concat(Parameters.Select(p => $" [{p.ParameterName} = {Answers.Show(p.Value)}, size {p.Size}]"));

    private static Dictionary<string, List<string>> ReadRules()
    {
        Dictionary<string, List<string>> rules = new(StringComparer.Ordinal);
        List<string> alternatives = [];
        string path = Path.Combine(Repository.Root, "tests", "RaftActors.Sqlite.Tests", "StandIn", "Grammar.txt");
        foreach (string line in File.ReadLines(path).Where(line => line is [not '#', ..]))
        {
            string[] parts = line[0] == ' ' ? [line] : line.Split(':', 2);
            if (parts is [var name, _])
            {
                rules.Add(name, alternatives = []);
            }

            alternatives.AddRange(parts[^1].Split(" | ", StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries));
        }

        return rules;
    }

    private string Expand(string text, int depth, bool mayBind) => Reference.Replace(text, match =>
    {
        string rule = match.Groups["rule"].Value;
        if (match.Groups["optional"].Success && _random.Next(3) > 0)
        {
            return "";
        }

        if (rule == "parameter")
        {
            return mayBind ? AddParameter() : Expand("<literal>", depth, mayBind);
        }

        string chosen = Rules[rule][depth < MaxDepth ? _random.Next(Rules[rule].Count) : 0];
        return Expand(chosen, depth + 1, mayBind && !chosen.StartsWith("CREATE VIEW", StringComparison.Ordinal));
    });

    private string AddParameter()
    {
        int number = _parameters.Count + 1;
        string name = _isNumbered && _random.Next(4) > 0 ? $"?{number}" : $"{"@:$"[_random.Next(3)]}p{number}";
        SqliteParameter parameter = new(name[0] != '?' && _random.Next(2) == 0 ? name[1..] : name, Values[_random.Next(Values.Length)]);
        if (IsScript && parameter.Value is double.NaN)
        {
            // The manual says that this fails before the first statement, and not at its own.
            parameter.Value = 0.5;
        }

        if (_random.Next(3) == 0)
        {
            parameter.SqliteType = (SqliteType)_random.Next(1, 5);
        }

        if (_random.Next(6) == 0)
        {
            parameter.Size = _random.Next(1, 6);
        }

        _parameters.Add(parameter);
        return _random.Next(8) == 0 ? $"ifnull({name}, {name})" : name;
    }
}
