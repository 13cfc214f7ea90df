using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Logs;

/// <summary>Keeps the elections and starts of a development node out of the developer's console.</summary>
internal static class DevelopmentLog
{
    private static readonly string[] Categories = ["Akka", "RaftActors"];

    /// <summary>It leaves the filters alone if the application has chosen another default level, or one for these categories.</summary>
    public static void Quiet(LoggerFilterOptions filters)
    {
        LogLevel level =
            filters.Rules.LastOrDefault(rule => rule is { ProviderName: null, CategoryName: null })?.LogLevel ?? filters.MinLevel;
        if (level == LogLevel.Information && !filters.Rules.Any(IsForUs))
        {
            Array.ForEach(Categories, category => filters.AddFilter(category, LogLevel.Warning));
            filters.AddFilter(typeof(NodeDefaults).Namespace, LogLevel.Information);
        }
    }

    private static bool IsForUs(LoggerFilterRule rule) =>
        Array.Exists(Categories, category => rule.CategoryName?.StartsWith(category, StringComparison.OrdinalIgnoreCase) == true);
}
