using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>Moves one field between an object and JSON.</summary>
internal class MemberCodec(StoredMember member)
{
    public JsonEncodedText EncodedName { get; } = JsonEncodedText.Encode(member.Name, ValueWriter.Encoder);

    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(member.Name);

    /// <summary>Whether <see cref="ReadPrefix"/> applies. A record without identity cannot contain itself.</summary>
    public virtual bool IsFlat => Member.Shape is ObjectShape { HasIdentity: false, Type.IsValueType: false, IsFlat: true };

    protected StoredMember Member { get; } = member;

    public static MemberCodec For(StoredMember member)
    {
        Type type = member.Field.FieldType;
        bool isScalar = RuntimeFeature.IsDynamicCodeCompiled && (type.IsValueType || type == typeof(string))
            && member.Shape == Scalars.Find(type) && member.Shape.Type == type;
        return isScalar ? (MemberCodec)Activator.CreateInstance(typeof(OfScalar<>).MakeGenericType(type), member)! : new(member);
    }

    public virtual void Write(ValueWriter writer, object owner) => writer.Write(Member.Field.GetValue(owner), Member.Shape, Member.Name);

    public virtual void Read(ref Utf8JsonReader json, ValueReader reader, object owner)
    {
        FieldInfo field = Member.Field;
        object? value = reader.Read(ref json, Member.Shape, Member.Name);
        if (value is null && field.FieldType.IsValueType && Nullable.GetUnderlyingType(field.FieldType) is null)
        {
            throw new JsonException($"{Member.Name} cannot be null.");
        }

        field.SetValue(owner, value);
    }

    /// <summary>For <see cref="Shape.ReadFlatPrefix"/>: reads the value at the start of the text. Returns its length, or 0.</summary>
    public virtual int ReadPrefix(ReadOnlySpan<byte> json, object owner)
    {
        if (Member.Shape.ReadFlatPrefix(json, out int length) is not { } value)
        {
            return json.StartsWith("null"u8) ? "null"u8.Length : 0;
        }

        Member.Field.SetValue(owner, value);
        return length;
    }

    /// <summary>Most fields are numbers and strings. These have neither subtypes nor identity, and need no boxing or reflection.</summary>
    private sealed class OfScalar<T>(StoredMember member) : MemberCodec(member)
        where T : notnull
    {
        private readonly ScalarShape<T> _shape = (ScalarShape<T>)member.Shape;
        private readonly FieldOf<T> _field = FieldAccess.Compile<T>(member.Field);

        public override bool IsFlat => true;

        public override int ReadPrefix(ReadOnlySpan<byte> json, object owner) =>
            !typeof(T).IsValueType && json.StartsWith("null"u8) ? "null"u8.Length : _shape.ReadPrefix(json, out _field(owner));

        public override void Write(ValueWriter writer, object owner)
        {
            if (_field(owner) is { } value)
            {
                _shape.WriteValue(writer, value);
            }
            else
            {
                writer.Json.WriteNullValue();
            }
        }

        public override void Read(ref Utf8JsonReader json, ValueReader reader, object owner)
        {
            if (json.TokenType == JsonTokenType.Null)
            {
                base.Read(ref json, reader, owner);
                return;
            }

            string? outer = reader.Member;
            reader.Member = Member.Name;
            _field(owner) = _shape.ReadValue(ref json);
            reader.Member = outer;
        }
    }
}
