using System.Collections;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// A framework collection, stored through its public API: a JSON array, or an object with comparer and items if it has keys. The items
/// of a dictionary are <c>[key, value]</c> pairs in JSON, and alternating keys and values in the delegates here.
/// </summary>
internal sealed class CollectionShape(Type type) : Shape(type)
{
    private const string Uninitialized = "default";

    /// <summary>The items in the order that recreates the collection; null for a struct that wraps no array.</summary>
    public Func<object, IEnumerable?> Items { get; init; } = collection => (IEnumerable)collection;

    /// <summary>Null if the collection has no keys.</summary>
    public KeyComparison? Keys { get; init; }

    public bool KeepsInsertionOrder { get; init; }

    /// <summary>Adds items to a mutable collection.</summary>
    public Action<object, List<object?>>? Fill { get; init; }

    /// <summary>For a mutable dictionary.</summary>
    public PairReader? Pairs { get; init; }

    /// <summary>Creates an immutable collection from its items and comparer.</summary>
    public Func<List<object?>, object?, object>? Build { get; init; }

    /// <summary>Whether an immutable collection finds all of these items by their keys.</summary>
    public Func<object, List<object?>, bool>? Finds { get; init; }

    public bool IsMutable => Fill is not null;

    public override bool HasIdentity { get; } = !type.IsValueType;

    public override IEnumerable<(string? Name, Type Type)> Parts => Type.GenericTypeArguments.Select(t => ((string?)null, t));

    private Shape[] Columns => field ??= [.. Type.GenericTypeArguments.Select(Of)];

    private Shape? Second => Columns.Length > 1 ? Columns[1] : null;

    private ConstructorInfo Constructor => field ??= Type.GetConstructor(Keys is null ? [] : [Keys.ComparerType])!;

    private ReadOnlySpan<byte> ItemsTag => KeepsInsertionOrder ? Tags.List : Tags.Set;

    private bool SortsStrings { get; } =
        type.GenericTypeArguments[0] == typeof(string) && type.Name.Contains("Sorted", StringComparison.Ordinal);

    /// <summary>Copies a mutable collection into a new one, or over an existing instance, which may be of a subclass.</summary>
    public object Copy(object source, object? target = null) => Copy(source, target, Keys?.ComparerOf(source));

    public object Copy(object source, object? target, object? comparer)
    {
        List<object?> items = [.. Items(source)!.Cast<object?>()];
        if (target is null)
        {
            target = Create(comparer);
        }
        else
        {
            Constructor.Invoke(target, Keys is null ? [] : [comparer]);
        }

        Fill!(target, items);
        return target;
    }

    public object Create(object? comparer) => comparer is null ? Activator.CreateInstance(Type)! : Constructor.Invoke([comparer]);

    /// <summary>Replaces the items of a mutable collection, without raising its events.</summary>
    public void Refill(object collection, List<object?> items)
    {
        if (ShapeAnalysis.Definition(Type) == typeof(ObservableCollection<>))
        {
            Contents.Refill((IList)Type.GetProperty("Items", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(collection)!, items);
            return;
        }

        Type.GetMethod(nameof(IList.Clear), [])!.Invoke(collection, null);
        Fill!(collection, items);
    }

    public override void Write(ValueWriter writer, object value)
    {
        if ((writer.Capture?.ItemsOf(value) ?? Items(value)) is not { } items)
        {
            writer.Json.WriteStringValue(Uninitialized);
            return;
        }

        if (Keys is null)
        {
            writer.WriteSequence(value, items, Columns[0]);
            return;
        }

        writer.Json.WriteStartObject();
        object? comparer = Keys.ComparerOf(value);
        if (comparer is not null)
        {
            writer.Json.WritePropertyName(Keys.Tag);
            writer.Write(comparer, Of(Keys.ComparerType), "Comparer");
        }
        else if (SortsStrings && writer.IsRequest && StringOrder.Portable([.. items.Cast<object?>()], Columns.Length) is null)
        {
            throw new NotSupportedException("its order depends on this machine's culture; sort it with StringComparer.Ordinal.");
        }

        // The application's own Equals or comparer decides whether the keys are still distinct when they are read.
        if (comparer is not (null or StringComparer) || Columns[0] is ObjectShape or AbstractShape)
        {
            writer.Traits |= ValueTraits.NeedsReadBack;
        }

        writer.Json.WritePropertyName(ItemsTag);
        writer.WriteItems(items, Columns[0], Second);
        writer.Json.WriteEndObject();
    }

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        if (Type.IsValueType && json.TokenType == JsonTokenType.String && json.ValueTextEquals(Uninitialized))
        {
            return Activator.CreateInstance(Type)!;
        }

        int references = reader.References;
        object? comparer = null;
        if (Keys is not null)
        {
            Tags.Expect(ref json, JsonTokenType.StartObject);
            json.Read();
            if (Tags.Take(ref json, Keys.Tag))
            {
                comparer = reader.Read(ref json, Of(Keys.ComparerType));
                json.Read();
            }

            Tags.Expect(ref json, ItemsTag);
        }

        object? collection = IsMutable ? reader.Created(Create(comparer)) : null;
        if (reader.IsState && Pairs is not null)
        {
            Action<object> fill = Pairs.Read(ref json, reader, Columns[0], Columns[1]);
            Tags.ExpectEnd(ref json);
            FillOrDefer(collection!, fill, reader.References == references ? null : reader.Deferred);
            return collection!;
        }

        List<object?> items = reader.ReadItems(ref json, Columns[0], Second);
        if (SortsStrings && comparer is null && !reader.IsState && StringOrder.Replacement(items, Columns.Length) is { } replacement)
        {
            comparer = replacement;
            collection = collection is null ? null : Copy(collection, collection, comparer);
        }

        collection ??= Build!(items, comparer);
        if (Keys is not null)
        {
            Tags.ExpectEnd(ref json);
        }

        if (Keys is not null && reader.References != references)
        {
            // In a cycle, a key can be an object whose fields have not been read yet.
            Defer(collection, items, reader);
        }
        else
        {
            Complete(collection, items);
        }

        return collection;
    }

    /// <summary>Fills a mutable collection, or checks one that was built from these items.</summary>
    public void Complete(object collection, List<object?> items)
    {
        Fill?.Invoke(collection, items);
        if (Finds?.Invoke(collection, items) == false)
        {
            throw new JsonException($"The keys of a {TypeNames.Display(Type)} are not distinct, or are part of a reference cycle.");
        }
    }

    private static void FillOrDefer(object collection, Action<object> fill, PendingWork? later)
    {
        if (later is null)
        {
            fill(collection);
        }
        else
        {
            later.Add(collection, (_, _) => fill(collection));
        }
    }

    // A method of its own, so that the closure is allocated only when it is needed.
    private void Defer(object collection, List<object?> items, ValueReader reader) =>
        reader.Deferred.Add(collection, (_, _) => Complete(collection, items));
}
