using System.Reflection;
using System.Text.RegularExpressions;

namespace RaftActors.Logs;

/// <summary>An exception in words, for logs, answers and other places that do not show the exception itself.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static partial class ExceptionText
{
    private const int MaxCauses = 8;

    /// <summary>Its message, followed by what its inner exceptions add. Wrappers that say nothing themselves are left out.</summary>
    public static string FullMessage(this Exception exception)
    {
        List<string> parts = [];
        foreach (Exception cause in Causes(exception).Take(MaxCauses))
        {
            // An application's exception may have no message.
            if (cause.Message is { Length: > 0 } message
                && !parts.Exists(part => part.Contains(message.TrimEnd('.'), StringComparison.Ordinal)))
            {
                parts.Add(message);
            }
        }

        return string.Join(": ", parts.Select((part, i) => i < parts.Count - 1 ? SeeInner().Replace(part, "").TrimEnd('.', ' ') : part));
    }

    private static IEnumerable<Exception> Causes(Exception e) => e switch
    {
        AggregateException { InnerException: not null } several => several.Flatten().InnerExceptions.SelectMany(Causes),
        TargetInvocationException { InnerException: { } thrown } => Causes(thrown),

        // Our own messages are complete, and often say better what the cause says.
        { InnerException: { } inner } when e.GetType().Namespace?.Split('.')[0] != "RaftActors" => Causes(inner).Prepend(e),
        _ => [e],
    };

    [GeneratedRegex(@",? *\bsee (the )?inner ?exception[^.]*", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex SeeInner();
}
