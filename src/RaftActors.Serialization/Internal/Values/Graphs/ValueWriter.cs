using System.Buffers;
using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using Akka.Actor;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>The state of one encoding: limits, shared references and the first failure. Each thread reuses its instance.</summary>
internal sealed class ValueWriter : IDisposable
{
    public const int MaxDepth = 256;
    public const int MaxMessageBytes = 128 << 20;
    public const int MaxLazyItems = 10_000_000;

    /// <summary>A snapshot is read from one array.</summary>
    public const int MaxStateBytes = 2000 << 20;

    private const int MaxRetainedBytes = 64 << 10;

    [ThreadStatic]
    private static ValueWriter? _idle;

    private readonly ArrayBufferWriter<byte> _buffer = new(1024);
    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<object, int> _shared = new(ReferenceEqualityComparer.Instance);
    private readonly Stack<string> _failedPath = new();
    private Dictionary<(Type Type, string Name), string>? _definitions;
    private PackedObjects? _packed;
    private ViewLinks? _views;
    private Exception? _failure;
    private ValueUse _use;
    private int _depth;
    private int _maxBytes;
    private bool _isInConstant;
    private bool _isDiscovering;

    // Counts what ties an item to the rest of the value: ids, references, and runs that were taken out of it.
    private int _links;

    private ValueWriter() =>
        Json = new(_buffer, new JsonWriterOptions { Encoder = Encoder, SkipValidation = true, MaxDepth = ValueFormat.MaxJsonDepth });

    /// <summary>The output is not embedded in HTML, so text needs only JSON's own escapes.</summary>
    public static JavaScriptEncoder Encoder => JavaScriptEncoder.UnsafeRelaxedJsonEscaping;

    public Utf8JsonWriter Json { get; }

    public ExtendedActorSystem System { get; private set; } = null!;

    public ValueTraits Traits { get; set; }

    public InstanceMemo Memo { get; } = new();

    /// <summary>The instances with identity that were written.</summary>
    public IReadOnlySet<object> Seen => _seen;

    /// <summary>For digests: sequences whose order does not count are marked as unordered.</summary>
    public SequenceOrder? Order { get; set; }

    /// <summary>While a deployment is not finalized: the previous build's names.</summary>
    public Translation? Translation { get; set; }

    /// <summary>Without a translation: the members that are not written.</summary>
    public Predicate<StoredMember>? LeavesOut { get; set; }

    /// <summary>Where the content of mutable instances is taken from, if not from themselves.</summary>
    public GraphCapture? Capture { get; set; }

    /// <summary>Only with a <see cref="Capture"/>: takes items out of the result as they are written.</summary>
    public ItemRuns? Runs { get; set; }

    /// <summary>What <see cref="WriteRoot"/> has returned.</summary>
    public ReadOnlyMemory<byte> Written => _buffer.WrittenMemory;

    /// <summary>The definition that was last written for each name of a <see cref="DefinedShape"/>.</summary>
    public Dictionary<(Type Type, string Name), string> Definitions => _definitions ??= [];

    public bool IsRequest => _use == ValueUse.Request;

    private int Position => _buffer.WrittenCount + Json.BytesPending;

    public static ValueWriter Rent(ExtendedActorSystem system, ValueUse use)
    {
        ValueWriter writer = _idle ?? new ValueWriter();
        (writer.System, writer._use) = (system, use);
        writer._maxBytes = use is ValueUse.Request or ValueUse.Reply ? MaxMessageBytes : MaxStateBytes;
        _idle = null;
        return writer;
    }

    public void Dispose()
    {
        if (_failure is null && _buffer.Capacity <= MaxRetainedBytes && _seen.Capacity <= MaxRetainedBytes)
        {
            _seen.Clear();
            _shared.Clear();
            Memo.Clear();
            (System, Order, Translation, Traits, _isInConstant) = (null!, null, null, ValueTraits.None, false);
            (Capture, Runs, LeavesOut, _views) = (null, null, null, null);
            _idle = this;
        }
    }

    /// <summary>Encodes a value as described at <see cref="ValueFormat"/>. The result is valid until this writer is disposed.</summary>
    public ReadOnlySpan<byte> WriteRoot(object value, Shape declared)
    {
        WritePasses(value, declared, onlyDiscovers: false);
        ThrowIfFailed(value);
        return _buffer.WrittenSpan;
    }

    /// <summary>Only finds what a captured value has <see cref="Seen"/>.</summary>
    public void Discover(object value, Shape declared)
    {
        WritePasses(value, declared, onlyDiscovers: true);
        ThrowIfFailed(value);
    }

    /// <summary>Whether writing fails before it ends within this size.</summary>
    public bool Exceeds(object value, Shape declared, int bytes)
    {
        _maxBytes = bytes;
        WritePasses(value, declared, onlyDiscovers: false);
        return _failure is not null;
    }

    /// <summary>Encodes an object as it would be written inside one of the <see cref="StaticInstances"/>, even if it is one.</summary>
    public ReadOnlySpan<byte> WriteContent(object value)
    {
        _isInConstant = true;
        return WriteRoot(value, Shape.Any);
    }

    /// <summary>Runs an object's <c>[OnSerializing]</c> callbacks. A static instance arrives as itself, and needs none.</summary>
    public void Pack(object instance, Callbacks callbacks)
    {
        if (!_isInConstant)
        {
            Traits |= ValueTraits.IsPacked;
            (_packed ??= new PackedObjects(undoes: !IsRequest)).Pack(instance, callbacks);
        }
    }

    // A failure is recorded and not thrown: rethrowing at every level to collect the path would overflow the stack for deep values.
    public void Write(object? value, Shape declared, string? member = null)
    {
        if (value is null || _failure is not null)
        {
            Json.WriteNullValue();
            return;
        }

        int level = Json.CurrentDepth;
        try
        {
            if (++_depth > MaxDepth || (_depth > 16 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
            {
                throw new NotSupportedException($"it is nested deeper than {_depth - 1} levels; keep long chains in a collection.");
            }

            if ((Order is null && _use != ValueUse.StorableParts) || (declared.IsLeaf && value.GetType() == declared.Type))
            {
                WriteValue(value, declared);
            }
            else
            {
                WriteForComparison(value, declared, member);
            }

            if (Json.BytesCommitted + Json.BytesPending > _maxBytes)
            {
                throw new NotSupportedException($"it exceeds the limit of {_maxBytes >> 20} MiB; a large state needs IStreamedSnapshots.");
            }
        }
        catch (Exception e)
        {
            _failure ??= e;
            while (Json.CurrentDepth > level)
            {
                Json.WriteEndArray();
            }
        }

        _depth--;
        if (_failure is not null && member is not null)
        {
            _failedPath.Push(member);
        }
    }

    public void WriteSequence(object owner, IEnumerable items, Shape item)
    {
        if (ReferenceEquals(owner, items) && items is not ICollection)
        {
            items = Evaluate(items);
        }

        // The parts of a static instance are not the state's, even where the state refers to one of them too. A view has the order of
        // its dictionary, which counts there if it does at all.
        if (Order is null || (Order.Current.Counts && !_isInConstant && _views?.IsLinked(owner) != true))
        {
            WriteItems(items, item, null);
            return;
        }

        Order.Layout?.AddUnordered(Order.Current, item);
        Json.WriteStartObject();
        Json.WritePropertyName(Tags.Set);
        WriteItems(items, item, null);
        Json.WriteEndObject();
    }

    /// <summary>Writes an array of items, or of pairs if there is a second shape.</summary>
    /// <param name="items">The items, or alternating keys and values.</param>
    /// <param name="first">The declared shape of the items or keys.</param>
    /// <param name="second">That of the values.</param>
    /// <param name="keepsAll">The array would not be valid with fewer items, so <see cref="Runs"/> gets none.</param>
    public void WriteItems(IEnumerable items, Shape first, Shape? second, bool keepsAll = false)
    {
        if (_isDiscovering && CapturePlan.HasNoIdentity(first.Type) && (second is null || CapturePlan.HasNoIdentity(second.Type)))
        {
            items = Array.Empty<object>();
        }

        Json.WriteStartArray();
        IEnumerator each = items.GetEnumerator();
        using IDisposable? cleanup = each as IDisposable;
        bool hasRuns = Runs is not null && !keepsAll && !_isInConstant && !_isDiscovering, wasCut = false;
        int run = -1, links = _links;
        while (_failure is null && each.MoveNext())
        {
            if (second is null)
            {
                Write(each.Current, first);
            }
            else
            {
                Json.WriteStartArray();
                Write(each.Current, first);
                each.MoveNext();
                Write(each.Current, second);
                Json.WriteEndArray();
            }

            if (_isDiscovering && Position >= ItemRuns.MinBytes)
            {
                CutAt(0);
            }
            else if (hasRuns && (run < 0 || links != _links))
            {
                (run, links) = (Position, _links);
            }
            else if (hasRuns && Position - run >= ItemRuns.MinBytes)
            {
                TakeRun(run, first, second);
                (links, wasCut) = (_links, true);
            }
        }

        if (wasCut && Position > run)
        {
            TakeRun(run, first, second);
        }

        Json.WriteEndArray();
    }

    // Reading gives the one empty instance of an immutable collection, whether or not the writer had it.
    private static bool IsEmptyForGood(object value, Shape shape) => value is Array { Length: 0 }
        || (shape is CollectionShape { IsMutable: false } && value is ICollection { Count: 0 });

    private static Shape ShapeOf(object value, Shape declared)
    {
        if (value.GetType() == declared.Type || declared is JsonNetShape)
        {
            return declared;
        }

        return Shape.OfInstance(value.GetType()) switch
        {
            RefusedShape refused => throw new NotSupportedException(refused.Reason),
            Shape shape when shape.Type.IsAssignableTo(declared.Type) => shape,
            Shape shape => throw new NotSupportedException(
                $"it would arrive as {TypeNames.Display(shape.Type)}, which is not a {TypeNames.Display(declared.Type)}."),
        };
    }

    private byte[] NameOf(Shape shape, Shape declared)
    {
        byte[] name = declared.Names.NameOf(shape.Type, _use is ValueUse.Request or ValueUse.State);
        return Translation?.NameOf(shape.Type, declared, name) ?? name;
    }

    private void WritePasses(object value, Shape declared, bool onlyDiscovers)
    {
        try
        {
            // The bytes of a capture leave as they are written, so a pass that keeps none comes first.
            Shape shape = ShapeOf(value, declared);
            _isDiscovering = Capture is not null;
            _seen.EnsureCapacity(Capture?.Count ?? 0);
            WritePass(value, shape, declared);
            _isDiscovering = false;
            _views?.Resolve(_seen);
            foreach (object owner in _views?.Dictionaries ?? [])
            {
                _shared.TryAdd(owner, _shared.Count + 1);
            }

            if (_shared.Count > 0 && !onlyDiscovers)
            {
                // Only now is it known which instances need an id.
                Traits |= ValueTraits.NeedsReadBack;
                _seen.Clear();
            }

            if ((_shared.Count > 0 || Capture is not null) && !onlyDiscovers && _failure is null)
            {
                WritePass(value, shape, declared);
            }
        }
        catch (NotSupportedException e)
        {
            _failure ??= e;
        }
        finally
        {
            Exception? failure = _packed?.Finish();
            (_failure, _packed) = (_failure ?? failure, null);
        }
    }

    private void ThrowIfFailed(object value)
    {
        if (_failure is not null)
        {
            string path = string.Join('.', _failedPath.Take(12).Prepend(TypeNames.Display(value.GetType())));
            throw RaftSerializationException.CannotStore(path, _failure.Message, _failure);
        }
    }

    private void TakeRun(int start, Shape first, Shape? second)
    {
        if (_failure is null)
        {
            Json.Flush();
            Runs!.Take(_buffer.WrittenMemory, start, first, second);
            CutAt(start);
            _links++;
        }
    }

    private void CutAt(int length)
    {
        Json.Flush();
        _buffer.ResetWrittenCount();
        _buffer.Advance(length);
    }

    private void WritePass(object value, Shape shape, Shape declared)
    {
        _buffer.ResetWrittenCount();
        byte[] name = NameOf(shape, declared);
        Span<byte> header = _buffer.GetSpan(name.Length + 2);
        header[0] = ValueFormat.Kind;
        name.CopyTo(header[1..]);
        header[name.Length + 1] = ValueFormat.Separator;
        _buffer.Advance(name.Length + 2);
        Json.Reset();
        _definitions = null;
        Write(value, Order is null ? shape : declared);
        Json.Flush();
    }

    private void WriteForComparison(object value, Shape declared, string? member)
    {
        if (Order is not null)
        {
            SequenceOrder.Place holder = Order.Current;
            Order.Enter(value, ShapeOf(value, declared), declared, member);
            WriteValue(value, declared);
            Order.Current = holder;
        }
        else if (declared is RefusedShape || (declared is not JsonNetShape && Shape.OfInstance(value.GetType()) is RefusedShape))
        {
            Json.WriteNullValue();
        }
        else
        {
            WriteValue(value, declared);
        }
    }

    private void WriteValue(object value, Shape declared)
    {
        Shape shape = ShapeOf(value, declared);
        int id = 0;
        string? constant = null;
        if (shape.HasIdentity && !IsEmptyForGood(value, shape))
        {
            // A constant is read as this process's instance, so its parts are never the same instances as anything outside it.
            constant = _isInConstant && _depth == 1 ? null : (shape as ObjectShape)?.Constants.NameOf(value);
            bool isTree = Capture is not null && !_isDiscovering && _shared.Count == 0;
            if (constant is null && !_isInConstant && !isTree && !_seen.Add(value))
            {
                _links++;
                _shared.TryAdd(value, _shared.Count + 1);
                Json.WriteStartObject();
                Json.WriteNumber(Tags.Ref, _shared[value]);
                Json.WriteEndObject();
                return;
            }

            id = _isInConstant ? 0 : _shared.GetValueOrDefault(value);
            _links += id == 0 ? 0 : 1;
        }

        string? link = value.GetType() == shape.Type ? null : LinkOf(value);
        if (_isDiscovering && Capture!.HoldsNoIdentity(value))
        {
            Json.WriteNullValue();
            return;
        }

        // A digest must not depend on the declaration through which a shared instance is reached first.
        bool isNamed = shape.Type != declared.Type || (Order is not null && shape.HasIdentity);
        string? definition = shape switch
        {
            ObjectShape { IsPacked: true } when !_isInConstant => Tags.Packed,
            DefinedShape defined when _use != ValueUse.Comparison => defined.Announce(value, this),
            _ => link,
        };
        if (!isNamed && id == 0 && constant is null && definition is null)
        {
            shape.Write(this, value);
            return;
        }

        Json.WriteStartObject();
        if (isNamed)
        {
            Json.WriteString(Tags.Type, NameOf(shape, declared));
        }

        if (id != 0)
        {
            Json.WriteNumber(Tags.Id, id);
        }

        if (constant is not null && Translation is not null)
        {
            constant = Translation.NameOf(((ObjectShape)shape).Constants, constant);
        }

        if ((constant ?? definition) is { } origin)
        {
            Json.WriteString(Tags.Static, origin);
        }

        // Constants may refer to each other in a cycle, so only the outermost is written with its content.
        bool wasInConstant = _isInConstant;
        if (constant is null || !wasInConstant)
        {
            _isInConstant |= constant is not null;
            Json.WritePropertyName(Tags.Value);
            shape.Write(this, value);
            _isInConstant = wasInConstant;
        }

        Json.WriteEndObject();
    }

    // A request or reply does not change, so there a list is as good as the view.
    private string? LinkOf(object value)
    {
        if (_use is ValueUse.Request or ValueUse.Reply || _isInConstant || ViewLinks.KindOf(value.GetType()) is not { } kind
            || (_views ??= new()).Meet(value) is not { } owner)
        {
            return null;
        }

        _links++;
        return FormattableString.Invariant($"{kind}{_shared[owner]}");
    }

    // A lazy sequence runs once, even if the value is written twice.
    private List<object?> Evaluate(IEnumerable lazy)
    {
        List<object?> items = Memo.Of(lazy, static l => l.Cast<object?>().Take(MaxLazyItems + 1).ToList());
        return items.Count <= MaxLazyItems ? items : throw new NotSupportedException("the lazy sequence has more than 10 million items.");
    }
}
