using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Plans;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Finds the <see cref="WriteKind"/> of a write outside of a transaction, which decides whether it can go straight to the log. It caches
/// the texts that can (the portable ones: cheap, with the same result on every version of SQLite), so that most writes need no read view
/// for that. Thread-safe.
/// </summary>
internal sealed class WriteClassifier
{
    /// <summary>The cache is cleared when the SQL that was added to it exceeds this many characters, which bounds its memory.</summary>
    private const int MaxCachedCharacters = 1 << 20;

    /// <summary>
    /// The cache of portable SQL: writes that are cheap and have the same result on every version of SQLite, and so can go straight to the
    /// log. The key is a text and which of its parameters are of type REAL; the value says whether it needs a seed, and on which schema
    /// that was found.
    /// </summary>
    private readonly ConcurrentDictionary<(string Sql, string Reals), Result> _portable = new();

    /// <summary>
    /// The total length of the SQL that was added to the cache of classified writes since it was last cleared. The cache is cleared when
    /// this gets too large, which bounds its memory.
    /// </summary>
    private int _characters;

    /// <summary>
    /// Finds out whether a write can go straight to the log, or has to run on a private copy first. It uses no read barrier, and answers
    /// from the cache or on the local replica as it is. So the result may be for an outdated schema. Returns null if no view is available,
    /// or a step cannot be prepared on it.
    /// </summary>
    public Result? TryClassify(Step[] steps, ViewPool? views)
    {
        if (FindCached(steps) is { } cached)
        {
            return cached;
        }

        return views?.TryRent() is { } view ? TryClassify(steps, view) : null;
    }

    /// <summary>
    /// Finds out on the given read view whether a write can go straight to the log, or has to run on a private copy first. It updates the
    /// cache, and returns the view to its pool. The write has the most demanding kind of its steps. Returns null if a step cannot be
    /// prepared on the view.
    /// </summary>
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

    /// <summary>
    /// Returns a step's key in the cache: its SQL, and which of its parameters are of type REAL. The same SQL may be portable (have the
    /// same result on all members) with other values and not with those, because versions of SQLite convert them to text differently.
    /// </summary>
    private static (string Sql, string Reals) KeyOf(Step step)
    {
        bool hasReals = Array.Exists(step.Values, static value => value is double);
        return (step.Sql, hasReals ? string.Join(',', step.Names.Zip(step.Values, MarkReal)) : "");

        static string MarkReal(string name, object? value) => value is double ? $"{name}=" : "";
    }

    /// <summary>
    /// Returns the classification if the cache knows all steps to be portable, that is safe to send straight to the log; null if a step is
    /// not cached, or if they were cached for different schemas.
    /// </summary>
    private Result? FindCached(Step[] steps)
    {
        Result? common = null;
        foreach (Step step in steps)
        {
            if (!_portable.TryGetValue(KeyOf(step), out Result known) || (common is { } earlier && earlier.Schema != known.Schema))
            {
                return null;
            }

            common = common?.Kind > known.Kind ? common : known;
        }

        return common;
    }

    /// <summary>
    /// Updates the cache with a step's classification: adds a portable step (one that can go straight to the log), and removes any other. A
    /// cache that has grown too large is cleared.
    /// </summary>
    private void Remember(Step step, WriteKind kind, ulong schema)
    {
        if (kind is not (WriteKind.Portable or WriteKind.PortableWithSeed))
        {
            _portable.TryRemove(KeyOf(step), out _);
            return;
        }

        _portable[KeyOf(step)] = new(kind, schema);
        if (Interlocked.Add(ref _characters, step.Sql.Length) > MaxCachedCharacters)
        {
            Volatile.Write(ref _characters, 0);
            _portable.Clear();
        }
    }

    /// <summary>
    /// The kind of a write, which says whether it can go straight to the log, and the hash of the schema for which that holds.
    /// </summary>
    public readonly record struct Result(WriteKind Kind, ulong Schema);
}
