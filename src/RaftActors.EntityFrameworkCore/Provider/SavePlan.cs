using System.Data.Common;
using Microsoft.EntityFrameworkCore.Update;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Writes;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Turns the batches of a save into the steps of one command. EF Core would take each generated key before it prepares the rows that refer
/// to it. Here those rows get a reference to the step that generates the key.
/// </summary>
/// <param name="tracker">EF Core's view of the tracked entities, which finds the principal of a foreign key.</param>
/// <param name="parameters">
/// A command that never runs. EF Core's type mappings need one to create the parameters that convert values.
/// </param>
internal sealed class SavePlan(IUpdateAdapter tracker, DbCommand parameters)
{
    /// <summary>
    /// The values that the planned steps will generate, by their entity and property: a reference to the step's result, and the column that
    /// it is read from.
    /// </summary>
    private readonly Dictionary<(IUpdateEntry, IProperty), (Step.Generated Value, IColumnModification Column)> _generated = [];

    /// <summary>The entities for which a planned step generates a value. A later row of such an entity cannot be planned.</summary>
    private readonly HashSet<IUpdateEntry> _withGenerated = [];

    /// <summary>The properties that the current search for a generated value has passed, so that a cycle of foreign keys ends it.</summary>
    private readonly HashSet<(IUpdateEntry, IProperty)> _visited = [];

    /// <summary>
    /// Plans a save: returns one step for each of EF Core's batches. Returns null if a row depends on an earlier result otherwise than
    /// through a generated key, as that of a derived type with its own table does.
    /// </summary>
    public static Step[]? TryCreate(List<ModificationCommandBatch> batches, IUpdateAdapter tracker)
    {
        using ReplicatedCommand parameters = new();
        SavePlan plan = new(tracker, parameters);
        Step[] steps = new Step[batches.Count];
        for (int i = 0; i < steps.Length; i++)
        {
            if (batches[i] is not RowBatch batch || plan.TryAdd(batch, i) is not { } step)
            {
                return null;
            }

            steps[i] = step;
        }

        return steps;
    }

    /// <summary>
    /// True if a column can take the value that another column generates, without conversion: it gets its value from a parameter, and both
    /// have the same store type and the same kind of converter.
    /// </summary>
    private static bool CanTakeFrom(IColumnModification origin, IColumnModification column) => column.UseCurrentValueParameter
        && origin.TypeMapping!.StoreType == column.TypeMapping!.StoreType
        && origin.TypeMapping.Converter?.GetType() == column.TypeMapping.Converter?.GetType();

    /// <summary>
    /// Builds the step for one row, whose index in the save is given, and records the values that it generates. A foreign key to an earlier
    /// row gets a reference to that row's step. Returns null if the row needs a value that no such reference can give.
    /// </summary>
    private Step? TryAdd(RowBatch batch, int index)
    {
        IReadOnlyModificationCommand row = batch.ModificationCommands[0];
        if (row.Entries.Any(_withGenerated.Contains))
        {
            return null;
        }

        List<(string Name, object? Value)> arguments = [];
        List<IColumnModification> reads = [];
        foreach (IColumnModification column in row.ColumnModifications)
        {
            (Step.Generated Value, IColumnModification Column)? source = column.IsRead || column.IsWrite ? SourceOf(column) : null;
            bool hasValue = source is { Column: var origin } ? CanTakeFrom(origin, column) : !IsUnresolved(column);
            if (!hasValue)
            {
                return null;
            }

            if (column.UseCurrentValueParameter)
            {
                object? value = source?.Value ?? ToStoredValue(column, column.UseCurrentValue ? column.Value : null);
                arguments.Add((column.ParameterName, value));
            }

            if (column.UseOriginalValueParameter)
            {
                arguments.Add((column.OriginalParameterName, ToStoredValue(column, column.OriginalValue)));
            }

            if (column.IsRead)
            {
                reads.Add(column);
            }
        }

        foreach ((int position, IColumnModification read) in reads.Index())
        {
            _generated[(read.Entry!, read.Property!)] = (new(index, position), read);
            _withGenerated.UnionWith(row.Entries);
        }

        return new(batch.Sql, [.. arguments.Select(a => a.Name)], [.. arguments.Select(a => a.Value)]) { ExpectsOneRow = true };

        static bool IsUnresolved(IColumnModification column) =>
            column is { IsWrite: true, Entry: { } entry, Property: { } property } && entry.HasTemporaryValue(property);
    }

    /// <summary>
    /// Converts a property's value to what SQLite stores for that column, through EF Core's type mapping and value converter.
    /// </summary>
    private object? ToStoredValue(IColumnModification column, object? value) =>
        ClientValues.ToStored(column.TypeMapping!.CreateParameter(parameters, "", value, column.IsNullable));

    /// <summary>
    /// Finds the generated value of an earlier step that a column has to get, and the column that generates it; null if there is none.
    /// </summary>
    private (Step.Generated, IColumnModification)? SourceOf(IColumnModification column)
    {
        _visited.Clear();
        return _generated.Count > 0 && column is { Entry: { } entry, Property: { } property } ? SourceOf(entry, property) : null;
    }

    /// <summary>
    /// Finds the generated value of an earlier step that an entity's property has to get; null if there is none. It follows foreign keys to
    /// their principals recursively, because a key may itself be a foreign key, as that of an owned type is.
    /// </summary>
    private (Step.Generated, IColumnModification)? SourceOf(IUpdateEntry entry, IProperty property)
    {
        if (_generated.TryGetValue((entry, property), out (Step.Generated, IColumnModification) source))
        {
            return source;
        }

        if (!property.IsForeignKey())
        {
            return null;
        }

        bool isFirstVisit = _visited.Add((entry, property));
        if (!isFirstVisit)
        {
            return null;
        }

        return property.GetContainingForeignKeys()
            .Where(key => key.DeclaringEntityType.IsAssignableFrom(entry.EntityType))
            .Select(key => tracker.FindPrincipal(entry, key) is { } principal
                ? SourceOf(principal, key.PrincipalKey.Properties[key.Properties.Index().First(p => p.Item == property).Index])
                : null)
            .FirstOrDefault(static found => found is not null);
    }
}
