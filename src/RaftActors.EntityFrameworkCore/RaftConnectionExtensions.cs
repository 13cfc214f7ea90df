using System.Data.Common;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore;

/// <summary>
/// Adds the application's own SQL functions and collations to a connection. On a replicated database only queries may use them, because
/// the other nodes run none of the application's code. They also work on a <see cref="SqliteConnection"/>, so one code serves both.
/// </summary>
public static class RaftConnectionExtensions
{
    /// <summary>Adds a scalar function, or replaces the one of that name and number of arguments.</summary>
    /// <param name="connection">The connection. It keeps the function until it is disposed.</param>
    /// <param name="name">The name in SQL.</param>
    /// <param name="function">Such as <c>(string? text) => text?.Trim()</c>. One with a single <c>object[]</c> takes any arguments.</param>
    /// <param name="isDeterministic">The same arguments always give the same result, so SQLite may call it less often.</param>
    public static void CreateFunction(this DbConnection connection, string name, Delegate function, bool isDeterministic = false)
    {
        ArgumentNullException.ThrowIfNull(function);
        (int arguments, FunctionCalls.Invoker invoke) = FunctionCalls.ForScalar(function);
        Add(connection, new OwnFunction.Scalar(
            NameOf(name), arguments, isDeterministic, values => FunctionCalls.ToStored(invoke(function, null, values))));
    }

    /// <summary>Adds an aggregate function, or replaces the one of that name and number of arguments.</summary>
    /// <typeparam name="TAccumulate">The type of the accumulator.</typeparam>
    /// <param name="connection">The connection. It keeps the function until it is disposed.</param>
    /// <param name="name">The name in SQL.</param>
    /// <param name="seed">The accumulator that each group begins with.</param>
    /// <param name="step">Takes the accumulator and the arguments of a row, and returns the next accumulator.</param>
    /// <param name="resultSelector">Turns the last accumulator into the result; null if that is the result.</param>
    public static void CreateAggregate<TAccumulate>(
        this DbConnection connection, string name, TAccumulate seed, Delegate step, Func<TAccumulate, object?>? resultSelector = null)
    {
        ArgumentNullException.ThrowIfNull(step);
        (int arguments, FunctionCalls.Invoker invoke) = FunctionCalls.ForStep(step);
        Add(connection, new OwnFunction.Aggregate(
            NameOf(name),
            arguments,
            seed,
            (accumulator, values) => invoke(step, accumulator, values),
            last => FunctionCalls.ToStored(resultSelector is null ? last : resultSelector((TAccumulate)last!))));
    }

    /// <summary>Adds a collation, or replaces the one of that name.</summary>
    /// <param name="connection">The connection. It keeps the collation until it is disposed.</param>
    /// <param name="name">The name in SQL.</param>
    /// <param name="comparison">Compares two texts.</param>
    public static void CreateCollation(this DbConnection connection, string name, Comparison<string> comparison)
    {
        ArgumentNullException.ThrowIfNull(comparison);
        Add(connection, new OwnFunction.Collation(NameOf(name), comparison));
    }

    // SQLite ignores the case of ASCII letters in a name.
    private static string NameOf(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return string.Concat(name.Select(static letter => char.IsAscii(letter) ? char.ToUpperInvariant(letter) : letter));
    }

    private static void Add(DbConnection connection, OwnFunction own)
    {
        switch (connection)
        {
            case ReplicatedConnection replicated:
                replicated.ClientState.Functions = replicated.ClientState.Functions.With(replicated.Guard.Wrap(own));
                break;
            case SqliteConnection plain:
                AddToPlain(plain, own);
                break;
            default:
                ArgumentNullException.ThrowIfNull(connection);
                throw new NotSupportedException(
                    $"A {connection.GetType().Name} takes no functions. If it wraps another connection, add them to that one.");
        }
    }

    private static void AddToPlain(SqliteConnection connection, OwnFunction own)
    {
        switch (own)
        {
            case OwnFunction.Scalar scalar:
                connection.CreateFunction(own.Name, (object?[] values) => scalar.Call(Stored(values)), scalar.IsDeterministic);
                break;
            case OwnFunction.Aggregate aggregate:
                connection.CreateAggregate(
                    own.Name, aggregate.Seed, (object? sum, object?[] values) => aggregate.Step(sum, Stored(values)), aggregate.Finish);
                break;
            case OwnFunction.Collation collation:
                connection.CreateCollation(own.Name, collation.Compare);
                break;
        }

        static object[] Stored(object?[] values) => Array.ConvertAll(values, static value => value ?? DBNull.Value);
    }
}
