using System.Reflection;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>How a collection compares its keys: the property that exposes its comparer.</summary>
internal sealed class KeyComparison
{
    private readonly PropertyInfo _property;
    private readonly object _default;
    private readonly bool _isOrder;

    public KeyComparison(Type collection)
    {
        _property = (collection.GetProperty("Comparer") ?? collection.GetProperty("KeyComparer"))!;
        _isOrder = ComparerType.GetGenericTypeDefinition() == typeof(IComparer<>);
        Type defaults = (_isOrder ? typeof(Comparer<>) : typeof(EqualityComparer<>)).MakeGenericType(ComparerType.GenericTypeArguments);
        _default = defaults.GetProperty("Default")!.GetValue(null)!;
    }

    public Type ComparerType => _property.PropertyType;

    public ReadOnlySpan<byte> Tag => _isOrder ? Tags.Order : Tags.Equality;

    /// <summary>Null for the default comparer.</summary>
    public object? ComparerOf(object collection) =>
        _property.GetValue(collection) is var comparer && !_default.Equals(comparer) ? comparer : null;
}
