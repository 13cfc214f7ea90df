using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Ado;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>What the argument <c>importFrom</c> says.</summary>
/// <param name="File">The path of the file to import.</param>
/// <param name="Keywords">What its connection string asks of each connection.</param>
internal sealed record ImportSource(string File, ConnectionKeywords Keywords)
{
    /// <summary>In a connection string, this prefix stands for the folder in the application domain's data of that name.</summary>
    private const string DataDirectory = "|DataDirectory|";

    /// <summary>Parses a path or a connection string.</summary>
    /// <exception cref="ArgumentException">The connection string has a keyword that cannot be honored.</exception>
    public static ImportSource Parse(string importFrom)
    {
        if (ConnectionKeywords.Parse(importFrom) is not { DataSource.Length: > 0 } given)
        {
            return new(importFrom, default);
        }

        if (given.Mode is SqliteOpenMode.ReadOnly or SqliteOpenMode.Memory)
        {
            throw ConnectionKeywords.Refusal(
                $"Mode={given.Mode}", "The file of importFrom is only read, and the replicated database is writable and on disk");
        }

        if (given.DataSource.StartsWith("file:", StringComparison.OrdinalIgnoreCase))
        {
            throw ConnectionKeywords.Refusal("file:", "The Data Source of importFrom is a path, without the parameters of a URI");
        }

        return new(PathOf(given.DataSource), ConnectionKeywords.Of(given));
    }

    /// <summary>Finds the file where Microsoft.Data.Sqlite would.</summary>
    private static string PathOf(string dataSource)
    {
        if (AppDomain.CurrentDomain.GetData("DataDirectory") is not string { Length: > 0 } folder)
        {
            return dataSource;
        }

        bool hasPrefix = dataSource.StartsWith(DataDirectory, StringComparison.OrdinalIgnoreCase);
        return Path.Combine(folder, hasPrefix ? dataSource[DataDirectory.Length..] : dataSource);
    }
}
