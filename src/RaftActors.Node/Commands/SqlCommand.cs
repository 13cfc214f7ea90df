using System.CommandLine;
using System.Globalization;
using RaftActors.Internal.Operations.State;
using RaftActors.Node.Queries;
using RaftActors.Sqlite.Operators;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors sql</c>: queries a state in SQLite, or previews a change and, with a confirmation, makes it.</summary>
internal sealed class SqlCommand
{
    private readonly Argument<string?> _text = new("sql")
    {
        Description = "One or more statements. Without them and --file, they are read from standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string> _stream = StreamOption.Create(description: "The stream's name or id; CATALOG/NAME for a tenant.");
    private readonly Option<string?> _file = new("--file") { Description = "Read the statements from this file." };
    private readonly Option<string[]> _parameters = new("--param") { Description = "NAME=TEXT, the value of @NAME. May be repeated." };
    private readonly FormatOptions _format = new();
    private readonly Option<string?> _confirm = new("--confirm")
    {
        Description = "The words that the preview of a change prints. Without them nothing is changed.",
    };

    private readonly Option<string?> _retry = new("--retry")
    {
        Description = "The key of a change whose outcome is unknown. It is then applied at most once.",
    };

    public static Command Create() => new SqlCommand().Build();

    private static string Words(long rows, string stream) => $"change {rows} {(rows == 1 ? "row" : "rows")} in {stream}";

    private static long RowsIn(string summary) => long.Parse(summary.Split(' ')[0], CultureInfo.InvariantCulture);

    /// <summary>The numbers of rows that the words allow; null if they are not about this stream.</summary>
    private static (long Min, long Max)? Allowed(string? words, string stream)
    {
        string exact = words?.Replace("change at most ", "change ", StringComparison.Ordinal) ?? "";
        return exact.Split(' ', 5) is ["change", var number, "row" or "rows", "in", var name] && name == stream
            && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long rows)
            ? (exact == words ? rows : 0, rows)
            : null;
    }

    private Command Build()
    {
        Command command = new("sql", "Query a state in SQLite, or correct it through the log after a preview.")
        {
            _text, _stream, _file, _parameters, _format.Json, _format.Table, _confirm, _retry,
        };
        command.Validators.Add(result =>
        {
            string[] names = [.. result.GetResult(_parameters)?.Tokens.Select(t => t.Value.Split('=') is [var n, _, ..] ? n : "") ?? []];
            string? text = result.GetResult(_text)?.Tokens.SingleOrDefault()?.Value;
            string? key = result.GetResult(_retry)?.Tokens is [var only] ? only.Value : null;

            // SQL would take a misspelt option for a comment.
            string? problem = text?.StartsWith('-') == true && !text.Contains('\n', StringComparison.Ordinal) ? $"{text} is not an option."
                : text is not null && result.GetResult(_file) is not null ? "Give the statements either as an argument or with --file."
                : result.GetValue(_format.Json) && result.GetValue(_format.Table) ? "Give either --json or --table."
                : names.Contains("") || names.Distinct().Count() < names.Length ? "--param must be NAME=TEXT, once for each name."
                : key is not null && (StateRequest.DateOf(key) is null || result.GetResult(_confirm) is null)
                    ? "--retry takes the key that an earlier run has printed, with the same statements and --confirm."
                : null;
            if (problem is not null)
            {
                result.AddError(problem);
            }
        });
        return new TargetOptions("Any node, host:port.", OptionRules.Timeout("Seconds that a query, a preview or a change may take.", 60))
            .On(command, RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, TargetNode node, CancellationToken token)
    {
        (string? text, string? file) = (parsed.GetValue(_text), parsed.GetValue(_file));
        try
        {
            text ??= file is not null || Console.IsInputRedirected ? await SqlInput.ReadAsync(file, token).ConfigureAwait(false) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or ArgumentException)
        {
            return await ExitCode.FailAsync(e.Message, ExitCode.Usage).ConfigureAwait(false);
        }

        if (string.IsNullOrWhiteSpace(text))
        {
            return await ExitCode.FailAsync("Give statements as an argument, with --file or on standard input.", ExitCode.Usage)
                .ConfigureAwait(false);
        }

        // The first Ctrl+C ends the work on the node too, or prints the key of a change. A second one ends the process.
        using Interruption interrupted = new(token) { EndsOnSecondSignal = true };
        try
        {
            IEnumerable<string[]> parameters = (parsed.GetValue(_parameters) ?? []).Select(p => p.Split('=', 2));
            SqlRequest request = new(text, [.. parameters.Select(p => (p[0], p[1]))]);
            return await RunAsync(parsed, node.StateOf(parsed.GetValue(_stream)!, isSql: true), request, interrupted.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return await ExitCode.FailAsync("Interrupted. Nothing was changed.", ExitCode.Failure).ConfigureAwait(false);
        }
        catch (StateRequestException e) when (e.IsOutcomeUnknown)
        {
            string advice = $"To find out, and to apply it at most once, repeat the command with: --retry {e.Key}";
            return await ExitCode.FailAsync($"{TerminalText.Clean(e.Message)} {advice}", ExitCode.Failure).ConfigureAwait(false);
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, RemoteState state, SqlRequest request, CancellationToken token)
    {
        (string stream, string? key) = (parsed.GetValue(_stream)!, parsed.GetValue(_retry));
        bool asJson = _format.IsJson(parsed);
        (long Min, long Max)? allowed = Allowed(parsed.GetValue(_confirm), stream);
        if (key is null)
        {
            SqlAnswer answer = new(await state.ReadAsync(request.Encode(), token).ConfigureAwait(false));
            if (!answer.IsChange)
            {
                await SqlOutput.PrintAsync(answer, asJson, token).ConfigureAwait(false);
                return ExitCode.Ok;
            }

            // Also when it is confirmed: what fails or never ends then costs one member some time, and stays out of the log.
            answer = new(await state.PreviewAsync(request.Encode(), token).ConfigureAwait(false));
            long rows = RowsIn(answer.Summary);
            if (!(rows >= allowed?.Min && rows <= allowed?.Max))
            {
                await SqlOutput.PrintAsync(answer, asJson, token).ConfigureAwait(false);
                await Console.Error.WriteLineAsync($"""
                    This would change {TerminalText.Clean(answer.Summary)}.
                    Nothing was changed. To apply it, add: --confirm "{TerminalText.Clean(Words(rows, stream))}"
                    """).ConfigureAwait(false);
                return await ReportAsync(ExitCode.Failure, answer.Summary, ("outcome", "unconfirmed")).ConfigureAwait(false);
            }
        }

        if (allowed is not var (min, max))
        {
            return await ExitCode.FailAsync("--retry needs the same --confirm as the first run.", ExitCode.Usage).ConfigureAwait(false);
        }

        StateChange change =
            await state.ChangeAsync((request with { MinRows = min, MaxRows = max }).Encode(), key, token).ConfigureAwait(false);
        if (!asJson)
        {
            string line = $"Entry {change.Index} has changed {TerminalText.Clean(change.Summary)}.";
            await Console.Out.WriteLineAsync(line).ConfigureAwait(false);
        }

        return await ReportAsync(ExitCode.Ok, change.Summary, ("outcome", "done"), ("index", change.Index.Value)).ConfigureAwait(false);

        async Task<int> ReportAsync(int code, string summary, params (string, object?)[] first)
        {
            string json = JsonLine.Spaced.Of([.. first, ("rows", RowsIn(summary)), ("summary", summary)]);
            await Console.Out.WriteAsync(asJson ? json + Environment.NewLine : "").ConfigureAwait(false);
            return code;
        }
    }
}
