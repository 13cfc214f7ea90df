using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary><see cref="Comparer{T}.Default"/> or <see cref="EqualityComparer{T}.Default"/> in a field.</summary>
internal sealed class DefaultComparerShape(Type type) : Shape(type)
{
    public const string WhyNotOthers = "is a comparer that other members cannot recreate; write it as a class of your own";

    private readonly object _default = type.GetProperty("Default")!.GetValue(null)!;

    public static IReadOnlyList<Type> Types { get; } = [typeof(Comparer<>), typeof(EqualityComparer<>)];

    public static DefaultComparerShape? Find(Type? type) => type is null || !ApplicationTypes.IsFramework(type.Assembly)
        ? null
        : Types.Contains(ShapeAnalysis.Definition(type)) ? new(type) : Find(type.BaseType);

    public override void Write(ValueWriter writer, object value) =>
        writer.Json.WriteStringValue(_default.Equals(value) ? "Default" : throw new NotSupportedException($"it {WhyNotOthers}."));

    public override object Read(ref Utf8JsonReader json, ValueReader reader)
    {
        Tags.Expect(ref json, JsonTokenType.String);
        return _default;
    }
}
