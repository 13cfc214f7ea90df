using System.Text.Json;
using Akka.Actor;

namespace RaftActors.Internal.Values;

/// <summary>
/// One value on its way into a <see cref="FinalizedForm"/>. Members that the finalized build lacks are left out, except in a reply, whose
/// reader ignores what it does not know.
/// </summary>
internal sealed class Translation(FinalizedForm form, ValueUse use)
{
    private SortedSet<string>? _omitted;
    private HashSet<string>? _removed;
    private HashSet<StoredMember>? _optional;

    /// <summary>The bytes may differ from those that this build would write.</summary>
    public bool IsChanged { get; private set; }

    /// <summary>Why the finalized build cannot read the value, as the predicate of a sentence about that build.</summary>
    public string? Lack { get; private set; }

    /// <summary>A member was left out, whatever its value.</summary>
    public bool HasOmitted => _omitted is not null || _optional is not null;

    /// <summary>Whether two requests are equal apart from the members that a deployment may leave out.</summary>
    public static bool AreAlike(object first, object second, ExtendedActorSystem system) => ValueFormat.AreEqual(
        Without(first, Shape.Any, m => m.IsAddedLater, system), Without(second, Shape.Any, m => m.IsAddedLater, system), system);

    /// <exception cref="RaftSerializationException">The value cannot be stored at all.</exception>
    public byte[] Write(object value, Shape declared, ExtendedActorSystem system)
    {
        using ValueWriter writer = ValueWriter.Rent(system, use);
        writer.Translation = this;
        return writer.WriteRoot(value, declared).ToArray();
    }

    /// <summary>
    /// Like <see cref="Lack"/>; null if this build reads the translation as it reads <paramref name="own"/>. A request may lose the members
    /// with an <see cref="AddedLaterAttribute"/>.
    /// </summary>
    public string? Loss(byte[] translated, byte[] own, Shape declared, ExtendedActorSystem system)
    {
        string? difference;
        try
        {
            if (_optional is not null)
            {
                object rest = Without(ValueFormat.Decode(own, declared, use, system), declared, _optional.Contains, system);
                own = ValueFormat.Write(rest, declared, use, system);
            }

            object copy = ValueFormat.Decode(translated, declared, ValueUse.Comparison, system);
            difference = ValueFormat.Difference(own, copy, declared, EqualityMode.Exact, system);
        }
        catch (Exception e) when (e is InvalidDataException or NewerVersionNeededException)
        {
            difference = e.Message;
        }

        return difference is null ? null
            : _omitted is null ? $"has names under which the value does not read back: {difference}"
            : $"does not have {string.Join(", ", _omitted)}, and without that {difference}";
    }

    /// <summary>
    /// Whether another build's form of the value has the names of the translation. It may lack members, and may have those that only the
    /// finalized build has.
    /// </summary>
    public bool IsCompatible(ReadOnlySpan<byte> translated, ReadOnlySpan<byte> other)
    {
        HashSet<string> without = MemberNamesIn(translated);
        without.ExceptWith(MemberNamesIn(other));
        without.UnionWith(_removed ?? []);
        return ValueDigest.WithFullNames(translated, without) == ValueDigest.WithFullNames(other, without);
    }

    public byte[] NameOf(Type type, Shape declared, byte[] own)
    {
        (byte[]? name, string? lack) = form.NameOf(type, declared);
        Lack ??= lack;
        IsChanged |= name is not null;
        return name ?? own;
    }

    public string NameOf(EnumShape shape, object value, string own)
    {
        string? name = form.NameOf(shape, value, own);
        Lack ??= name is null ? $"does not have the value {shape.Type.Name}.{own}" : null;
        return Changed(name ?? own, own);
    }

    // Finding static instances runs static constructors, so no schema lists them. A reader makes a copy of one that it does not know.
    public string NameOf(StaticInstances constants, string own) => Changed(constants.FormerNameOf(own) ?? own, own);

    public void WriteMembers(ValueWriter writer, ObjectShape shape, MemberCodec[] codecs, object value)
    {
        (FinalizedForm.Member?[] members, string[] removed, bool isListed) = form.MembersOf(shape);
        if (removed.Length > 0 && use == ValueUse.Request)
        {
            (_removed ??= new(StringComparer.Ordinal)).UnionWith(removed);
        }
        else if (removed.Length > 0 && use == ValueUse.State && isListed)
        {
            Lack ??= $"needs {Display(removed[0])}, which this build does not keep";
        }

        for (int i = 0; i < codecs.Length; i++)
        {
            StoredMember own = shape.Members[i];
            if (members[i] is null && use != ValueUse.Reply)
            {
                IsChanged = true;
                _ = use == ValueUse.Request && own.IsAddedLater
                    ? (_optional ??= []).Add(own)
                    : (_omitted ??= new(StringComparer.Ordinal)).Add(Display(own.Name));
                continue;
            }

            if (members[i]?.OtherType is { } type && !form.Fits(own.Field.GetValue(value), type, writer.Capture))
            {
                Lack ??= $"declares {Display(own.Name)} with a type that cannot hold this value";
            }

            writer.Json.WritePropertyName(Changed(members[i]?.Name ?? own.Name, own.Name));
            codecs[i].Write(writer, value);
        }

        string Display(string member) => $"{TypeNames.Display(shape.Type)}.{member}";
    }

    /// <summary>A copy in which these members have the values that old data gets.</summary>
    private static object Without(object value, Shape declared, Predicate<StoredMember> leavesOut, ExtendedActorSystem system)
    {
        using ValueWriter writer = ValueWriter.Rent(system, ValueUse.Request);
        writer.LeavesOut = leavesOut;
        return ValueFormat.Decode(writer.WriteRoot(value, declared).ToArray(), declared, ValueUse.Request, system);
    }

    private static HashSet<string> MemberNamesIn(ReadOnlySpan<byte> encoded)
    {
        HashSet<string> names = new(StringComparer.Ordinal);
        Utf8JsonReader json = ValueFormat.Open(encoded[(encoded.IndexOf(ValueFormat.Separator) + 1)..]);
        while (json.Read())
        {
            if (json.TokenType == JsonTokenType.PropertyName && json.ValueSpan is not [(byte)'$' or (byte)'#', ..])
            {
                names.Add(json.GetString()!);
            }
        }

        return names;
    }

    private string Changed(string name, string own)
    {
        IsChanged |= name != own;
        return name;
    }
}
