using System.Globalization;
using System.Reflection;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// A declared type in a <see cref="Schema"/>: <c>#3</c> is the type of entry 3, <c>!0</c> a type parameter, <c>[Int32]</c> an array or
/// list, and <c>Dictionary&lt;String?,#3?&gt;</c> a generic type. Whatever can be null ends with <c>?</c>.
/// </summary>
internal static class TypeText
{
    private static readonly Dictionary<string, Type> Integers = new[]
    {
        typeof(sbyte), typeof(byte), typeof(short), typeof(ushort), typeof(int), typeof(uint), typeof(long), typeof(ulong),
    }.ToDictionary(t => t.Name, StringComparer.Ordinal);

    /// <summary>The field's type as it is declared, before any type arguments are put in.</summary>
    public static string Of(FieldInfo field, Func<Type, int?> entryOf) =>
        Of(((FieldInfo)ShapeAnalysis.Definition(field.DeclaringType!).GetMemberWithSameMetadataDefinitionAs(field)).FieldType, entryOf);

    public static string Of(Type type, Func<Type, int?> entryOf)
    {
        if (type.IsGenericParameter)
        {
            return FormattableString.Invariant($"!{type.GenericParameterPosition}");
        }

        Type definition = ShapeAnalysis.Definition(type);
        string[] parts = Array.ConvertAll(type.HasElementType ? [type.GetElementType()!] : type.GetGenericArguments(), t => Of(t, entryOf));
        string name = type.IsArray ? new string(',', type.GetArrayRank())
            : entryOf(definition) is { } entry ? FormattableString.Invariant($"#{entry}")
            : TypeNames.WithoutArity(type.Name);
        string text = definition == typeof(Nullable<>) ? parts[0]
            : type.IsSZArray || definition == typeof(List<>) ? $"[{parts[0]}]"
            : parts.Length == 0 ? name
            : $"{name}<{string.Join(',', parts)}>";
        return type.IsValueType && definition != typeof(Nullable<>) ? text : $"{text}?";
    }

    /// <summary>Whether the value is an integer within the range of this type.</summary>
    public static bool HoldsInteger(string text, object value)
    {
        try
        {
            return Integers.ContainsValue(value.GetType()) && Integers.TryGetValue(text, out Type? type)
                && Convert.ChangeType(value, type, CultureInfo.InvariantCulture) is not null;
        }
        catch (OverflowException)
        {
            return false;
        }
    }
}
