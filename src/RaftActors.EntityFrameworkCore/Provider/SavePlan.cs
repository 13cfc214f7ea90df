using System.Data.Common;
using Microsoft.EntityFrameworkCore.Update;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Writes;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Turns the batches of a save into the steps of one command. EF Core would take each generated key before it prepares the rows that refer
/// to it. Here those rows get a reference to the step that generates the key.
/// </summary>
internal sealed class SavePlan(IUpdateAdapter tracker, DbCommand parameters)
{
    private readonly Dictionary<(IUpdateEntry, IProperty), (Step.Generated Value, IColumnModification Column)> _generated = [];
    private readonly HashSet<IUpdateEntry> _withGenerated = [];
    private readonly HashSet<(IUpdateEntry, IProperty)> _visited = [];

    /// <summary>Null if a row depends on an earlier result in any other way, as that of a derived type with its own table does.</summary>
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

    private static bool CanTakeFrom(IColumnModification origin, IColumnModification column) => column.UseCurrentValueParameter
        && origin.TypeMapping!.StoreType == column.TypeMapping!.StoreType
        && origin.TypeMapping.Converter?.GetType() == column.TypeMapping.Converter?.GetType();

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
            if (source is { Column: var origin } ? !CanTakeFrom(origin, column) : IsUnresolved(column))
            {
                return null;
            }

            if (column.UseCurrentValueParameter)
            {
                arguments.Add((column.ParameterName, source?.Value ?? Stored(column, column.UseCurrentValue ? column.Value : null)));
            }

            if (column.UseOriginalValueParameter)
            {
                arguments.Add((column.OriginalParameterName, Stored(column, column.OriginalValue)));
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

    private object? Stored(IColumnModification column, object? value) =>
        ClientValues.ToStored(column.TypeMapping!.CreateParameter(parameters, "", value, column.IsNullable));

    private (Step.Generated, IColumnModification)? SourceOf(IColumnModification column)
    {
        _visited.Clear();
        return _generated.Count > 0 && column is { Entry: { } entry, Property: { } property } ? SourceOf(entry, property) : null;
    }

    // A key may itself be a foreign key, as that of an owned type is.
    private (Step.Generated, IColumnModification)? SourceOf(IUpdateEntry entry, IProperty property)
    {
        if (_generated.TryGetValue((entry, property), out (Step.Generated, IColumnModification) source))
        {
            return source;
        }

        return !property.IsForeignKey() || !_visited.Add((entry, property)) ? null : property.GetContainingForeignKeys()
            .Where(key => key.DeclaringEntityType.IsAssignableFrom(entry.EntityType))
            .Select(key => tracker.FindPrincipal(entry, key) is { } principal
                ? SourceOf(principal, key.PrincipalKey.Properties[key.Properties.Index().First(p => p.Item == property).Index])
                : null)
            .FirstOrDefault(static found => found is not null);
    }
}
