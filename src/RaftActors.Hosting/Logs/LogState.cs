using System.Collections.ObjectModel;
using Akka.Event;
using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Logs;

/// <summary>A line of Akka's log in the form that <see cref="ILogger"/> providers expect: named fields, then the template.</summary>
internal sealed class LogState : Collection<KeyValuePair<string, object?>>
{
    private readonly string _text;

    public LogState(LogEvent line)
    {
        string template = line.GetTemplate();
        try
        {
            _text = line.Message?.ToString() ?? string.Empty;
        }
        catch (FormatException)
        {
            _text = $"{template} [{string.Join(", ", line.GetParameters())}]";
        }

        if (line.TryGetProperties(out IReadOnlyDictionary<string, object>? fields))
        {
            foreach ((string name, object value) in fields!)
            {
                if (name == nameof(EventId) && value is int id)
                {
                    Id = id;
                }
                else
                {
                    Add(new(name, value));
                }
            }
        }

        Add(new("LogSource", line.LogSource));

        // The names that Akka.Hosting's processor for OpenTelemetry reads.
        if (line.ActivityContext is { } trace)
        {
            Add(new("Akka.TraceId", trace.TraceId));
            Add(new("Akka.SpanId", trace.SpanId));
            Add(new("Akka.TraceFlags", (int)trace.TraceFlags));
        }

        // A plain text is no template: its braces are not fields.
        if (line.Message is LogMessage)
        {
            Add(new("{OriginalFormat}", template));
        }
    }

    public EventId Id { get; }

    public override string ToString() => _text;
}
