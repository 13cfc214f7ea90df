using System.Runtime.CompilerServices;
using System.Text.Json;
using Akka.Actor;
using RaftActors.Internal.Typed;

namespace RaftActors.Internal.Values;

/// <summary>The state of one decoding: depth, shared references, and work that waits for the end of a cycle.</summary>
internal sealed class ValueReader(ReadOnlyMemory<byte> bytes, ExtendedActorSystem system, bool isReply)
{
    [ThreadStatic]
    private static ValueReader? _current;

    private Dictionary<int, object>? _shared;
    private List<Action>? _deferred;
    private string? _member;
    private int _depth;
    private int _id;

    /// <summary>For converters, to which System.Text.Json passes no state.</summary>
    public static ValueReader Current => _current!;

    public ExtendedActorSystem System => system;

    public bool IsReply => isReply;

    /// <summary>The object that System.Text.Json is about to populate.</summary>
    public Fields? Target { get; set; }

    /// <summary>How many references to earlier instances have been read.</summary>
    public int References { get; private set; }

    public object ReadRoot(Shape shape)
    {
        ValueReader? outer = _current;
        _current = this;
        try
        {
            Utf8JsonReader json = ValueFormat.Open(bytes.Span);
            object value = Read(ref json, shape) ?? throw new JsonException("The value is null.");
            _deferred?.ForEach(static work => work());
            return json.Read() ? throw new JsonException("Data follows the value.") : value;
        }
        catch (Exception e) when (e is not (NewerVersionNeededException or OutOfMemoryException))
        {
            string where = _member is null ? string.Empty : $" at its member {_member}, whose type may have changed";
            throw new InvalidDataException($"A stored {TypeNames.Display(shape.Type)} cannot be read{where}: {e.Message}", e);
        }
        finally
        {
            _current = outer;
        }
    }

    public object? Read(ref Utf8JsonReader json, Shape declared, string? member = null)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        if (++_depth > ValueWriter.MaxDepth || (_depth > 16 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
        {
            throw new JsonException($"It is nested deeper than {_depth - 1} levels.");
        }

        (int outerId, string? outerMember) = (_id, _member);
        (_id, _member) = (0, member ?? _member);

        // The format has no whitespace, so the bytes show an envelope without a second reader.
        bool isEnvelope = json.TokenType == JsonTokenType.StartObject && bytes.Span[(int)json.BytesConsumed..].StartsWith("\"$"u8);
        object value = isEnvelope ? ReadEnvelope(ref json, declared) : declared.Read(ref json, this);
        (_id, _member) = (outerId, outerMember);
        _depth--;
        return value;
    }

    /// <summary>Registers the instance being read, so that its content can refer to it.</summary>
    public T Created<T>(T instance)
        where T : class
    {
        if (_id != 0)
        {
            (_shared ??= [])[_id] = instance;
        }

        return instance;
    }

    public void Defer(Action work) => (_deferred ??= []).Add(work);

    private object ReadEnvelope(ref Utf8JsonReader json, Shape shape)
    {
        json.Read();
        if (Tags.Take(ref json, Tags.Ref))
        {
            References++;
            object? target = _shared?.GetValueOrDefault(json.GetInt32());
            Tags.ExpectEnd(ref json);
            return shape.Type.IsInstanceOfType(target)
                ? target
                : throw new JsonException("It refers to an immutable collection that contains it, or into a member that was removed.");
        }

        if (Tags.Take(ref json, Tags.Type))
        {
            shape = json.ValueIsEscaped ? shape.Names.Resolve(json.GetString()!) : shape.Names.Resolve(json.ValueSpan);
            json.Read();
        }

        if (Tags.Take(ref json, Tags.Id))
        {
            _id = json.GetInt32();
            json.Read();
        }

        object? constant = null;
        if (Tags.Take(ref json, Tags.Static))
        {
            constant = (shape as ObjectShape)?.Constant(json.GetString()!);
            json.Read();
        }

        Tags.Expect(ref json, Tags.Value);
        object value = Created(shape.Read(ref json, this));
        Tags.ExpectEnd(ref json);

        // A static member can hold something else in this process. The stored content decides.
        return constant is not null && ValueFormat.AreEqual(constant, value, system) ? constant : value;
    }
}
