using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Plans;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>Finds the <see cref="WriteKind"/> of a write. It caches the portable texts, so that most need no view. Thread-safe.</summary>
internal sealed class WriteClassifier
{
    private const int MaxCachedCharacters = 1 << 20;

    // By a text and its parameters of type REAL: the hash of the schema for which it is portable.
    private readonly ConcurrentDictionary<(string Sql, string Reals), ulong> _portable = new();
    private int _characters;

    /// <summary>Null if this member cannot tell without catching up. The result may be for an outdated schema.</summary>
    public Result? TryClassify(Step[] steps, ViewPool? views)
    {
        if (FindCached(steps) is { } schema)
        {
            return new(WriteKind.Portable, schema);
        }

        return views?.TryRent() is { } view ? TryClassify(steps, view) : null;
    }

    /// <summary>Returns the view to its pool. Null if a step cannot be prepared on it.</summary>
    public Result? TryClassify(Step[] steps, ClientView view)
    {
        try
        {
            Result result = default;
            foreach (Step step in steps.DistinctBy(KeyOf))
            {
                (WriteKind kind, ulong schema) = view.Classify(step.Sql, step.ParametersAfter([]));
                Remember(step, kind, schema);
                result = new(kind > result.Kind ? kind : result.Kind, schema);
            }

            return result;
        }
        catch (Exception e) when (e is SqliteException or InvalidOperationException)
        {
            // If the write is at fault, its draft reports that.
            return null;
        }
        finally
        {
            view.Return();
        }
    }

    private static (string Sql, string Reals) KeyOf(Step step)
    {
        bool hasReals = Array.Exists(step.Values, static value => value is double);
        return (step.Sql, hasReals ? string.Join(',', step.Names.Zip(step.Values, MarkReal)) : "");

        static string MarkReal(string name, object? value) => value is double ? $"{name}=" : "";
    }

    /// <summary>The schema for which all steps are known to be portable; null if there is none.</summary>
    private ulong? FindCached(Step[] steps)
    {
        ulong? common = null;
        foreach (Step step in steps)
        {
            if (!_portable.TryGetValue(KeyOf(step), out ulong schema) || (common is not null && common != schema))
            {
                return null;
            }

            common = schema;
        }

        return common;
    }

    private void Remember(Step step, WriteKind kind, ulong schema)
    {
        if (kind != WriteKind.Portable)
        {
            _portable.TryRemove(KeyOf(step), out _);
            return;
        }

        _portable[KeyOf(step)] = schema;
        if (Interlocked.Add(ref _characters, step.Sql.Length) > MaxCachedCharacters)
        {
            Volatile.Write(ref _characters, 0);
            _portable.Clear();
        }
    }

    /// <summary>The kind of a write, and the hash of the schema for which that holds.</summary>
    public readonly record struct Result(WriteKind Kind, ulong Schema);
}
