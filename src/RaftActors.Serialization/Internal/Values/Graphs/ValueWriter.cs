using System.Buffers;
using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using Akka.Actor;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// Serializes one object graph at a time in the <see cref="ValueFormat"/>. It tracks the limits, the shared references and the first
/// failure, while each type's <see cref="Shape"/> writes the content. Each thread reuses one instance.
/// </summary>
/// <remarks>
/// One long class, because every pass over a graph shares one buffer, one table of references and one count of depth. What differs by type
/// is in the shapes.
/// </remarks>
internal sealed class ValueWriter : IDisposable
{
    /// <summary>How deeply values may be nested. The limit keeps writing and reading from overflowing the stack.</summary>
    public const int MaxDepth = 256;

    /// <summary>The largest encoded request or reply, in bytes.</summary>
    public const int MaxMessageBytes = 128 << 20;

    /// <summary>The most items of a lazy sequence, so that an endless one fails instead of filling the memory.</summary>
    public const int MaxLazyItems = 10_000_000;

    /// <summary>The largest encoded state, in bytes. It is just below 2 GiB, because a snapshot is read from one array.</summary>
    public const int MaxStateBytes = 2000 << 20;

    /// <summary>
    /// A writer whose buffer or set of seen instances has grown beyond this capacity is not reused, so that one large value does not stay
    /// in memory.
    /// </summary>
    private const int MaxRetainedBytes = 64 << 10;

    /// <summary>This thread's writer that is ready for reuse; null while it is rented, so that a nested encoding creates another.</summary>
    [ThreadStatic]
    private static ValueWriter? _idle;

    /// <summary>The output: the header with the type's name, and the JSON as far as it has been flushed.</summary>
    private readonly ArrayBufferWriter<byte> _buffer = new(1024);

    /// <summary>The instances with identity that the current pass has written. Meeting one again shows that it is shared.</summary>
    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);

    /// <summary>The ID of each instance that has several references. The first pass finds them, and the second writes the IDs.</summary>
    private readonly Dictionary<object, int> _shared = new(ReferenceEqualityComparer.Instance);

    /// <summary>The names of the members that lead from the root to the value that could not be written, for the error message.</summary>
    private readonly Stack<string> _failedPath = new();

    /// <summary>
    /// The definition that was last written for each named value, such as a time zone, so that it is not repeated; null until the current
    /// pass writes one.
    /// </summary>
    private Dictionary<(Type Type, string Name), string>? _definitions;

    /// <summary>The objects whose <c>OnSerializing</c> callbacks have run during this encoding; null if there is none.</summary>
    private PackedObjects? _packed;

    /// <summary>Links the <c>Keys</c> and <c>Values</c> views in a state to their dictionaries; null until the first view is met.</summary>
    private ViewLinks? _views;

    /// <summary>The first exception of this encoding; null if there is none. Once it is set, no further content is written.</summary>
    private Exception? _failure;

    /// <summary>
    /// What the value is encoded for, such as a request or a snapshot. It decides the size limit and several details of the format.
    /// </summary>
    private ValueUse _use;

    /// <summary>The nesting level of the value that is being written; 1 for the root.</summary>
    private int _depth;

    /// <summary>The size limit of the current encoding, in bytes.</summary>
    private int _maxBytes;

    /// <summary>
    /// True while the content of a static instance (one that a static read-only member holds, such as <c>Status.Open</c>) is being written.
    /// Its parts get no IDs, because the reader uses its own process's instance.
    /// </summary>
    private bool _isInConstant;

    /// <summary>
    /// True during the first pass over a captured value (one whose content was saved so that it may change meanwhile). That pass only finds
    /// the shared instances, and discards its output.
    /// </summary>
    private bool _isDiscovering;

    /// <summary>
    /// Counts what ties a collection's items to the rest of the value: IDs, references, and runs that were taken out. A run is a series of
    /// items that leaves the buffer early, to save memory, and has to be readable alone. So an item during which this count changes cannot
    /// be part of one.
    /// </summary>
    private int _links;

    /// <summary>Creates a writer with its own buffer. Callers use <see cref="Rent"/>.</summary>
    private ValueWriter() =>
        Json = new(_buffer, new JsonWriterOptions { Encoder = Encoder, SkipValidation = true, MaxDepth = ValueFormat.MaxJsonDepth });

    /// <summary>The encoder for text. The output is not embedded in HTML, so it needs only JSON's own escapes.</summary>
    public static JavaScriptEncoder Encoder => JavaScriptEncoder.UnsafeRelaxedJsonEscaping;

    /// <summary>The JSON writer to which the shapes write their content.</summary>
    public Utf8JsonWriter Json { get; }

    /// <summary>The actor system that names actor references and provides Akka's serializers. Set while the writer is rented.</summary>
    public ExtendedActorSystem System { get; private set; } = null!;

    /// <summary>What writing has revealed about the value so far, such as that it has to be checked by reading it back.</summary>
    public ValueTraits Traits { get; set; }

    /// <summary>Caches what must be computed only once for an instance, although the value may be written in two passes.</summary>
    public InstanceMemo Memo { get; } = new();

    /// <summary>
    /// The instances with identity that were written. Comparing them between two captures of a state shows which instances the state keeps,
    /// as opposed to those that are created for each snapshot.
    /// </summary>
    public IReadOnlySet<object> Seen => _seen;

    /// <summary>
    /// Decides which sequences are marked as unordered, because their order must not affect a state's digest. Null unless such a digest is
    /// written.
    /// </summary>
    public SequenceOrder? Order { get; set; }

    /// <summary>
    /// Translates names into those of the previous build while a deployment is not finalized, so that it can read the value. Otherwise
    /// null.
    /// </summary>
    public Translation? Translation { get; set; }

    /// <summary>Selects the members that are not written, for an encoding without a <see cref="Translation"/>. Null to write all.</summary>
    public Predicate<StoredMember>? LeavesOut { get; set; }

    /// <summary>
    /// The saved content of the mutable instances, which is written instead of their current content, so that the value may change
    /// meanwhile. Null to write the instances themselves.
    /// </summary>
    public GraphCapture? Capture { get; set; }

    /// <summary>
    /// Takes runs (series of consecutive items of a collection) out of the buffer as they are written, so that a large value is never in
    /// memory at once. Only used with a <see cref="Capture"/>; otherwise null.
    /// </summary>
    public ItemRuns? Runs { get; set; }

    /// <summary>The bytes that <see cref="WriteRoot"/> has produced, as memory. Valid until the writer is disposed.</summary>
    public ReadOnlyMemory<byte> Written => _buffer.WrittenMemory;

    /// <summary>
    /// The definition that was last written for each name of a <see cref="DefinedShape"/>, such as a time zone, so that it is not repeated.
    /// </summary>
    public Dictionary<(Type Type, string Name), string> Definitions => _definitions ??= [];

    /// <summary>True if the value is a command or query, as opposed to a reply, a state or a value to compare.</summary>
    public bool IsRequest => _use == ValueUse.Request;

    /// <summary>The length of the output so far, in bytes, including what the JSON writer has not flushed.</summary>
    private int Position => _buffer.WrittenCount + Json.BytesPending;

    /// <summary>Takes this thread's idle writer, or a new one, and prepares it for one encoding. Dispose it afterwards.</summary>
    public static ValueWriter Rent(ExtendedActorSystem system, ValueUse use)
    {
        ValueWriter writer = _idle ?? new ValueWriter();
        writer.System = system;
        writer._use = use;
        writer._maxBytes = use is ValueUse.Request or ValueUse.Reply ? MaxMessageBytes : MaxStateBytes;
        _idle = null;
        return writer;
    }

    /// <summary>Resets the writer, and keeps it for this thread's next encoding, unless it has failed or has grown too large.</summary>
    public void Dispose()
    {
        if (_failure is null && _buffer.Capacity <= MaxRetainedBytes && _seen.Capacity <= MaxRetainedBytes)
        {
            _seen.Clear();
            _shared.Clear();
            Memo.Clear();
            System = null!;
            Order = null;
            Translation = null;
            Traits = ValueTraits.None;
            _isInConstant = false;
            Capture = null;
            Runs = null;
            LeavesOut = null;
            _views = null;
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

    /// <summary>
    /// Walks a captured value only to collect its instances in <see cref="Seen"/>; the output is discarded. A digest uses that to tell the
    /// instances that a state keeps from those that are created for each snapshot.
    /// </summary>
    public void Discover(object value, Shape declared)
    {
        WritePasses(value, declared, onlyDiscovers: true);
        ThrowIfFailed(value);
    }

    /// <summary>
    /// Tests whether a value is larger than <paramref name="bytes"/>, by writing no more than about that much. Any other failure to write
    /// it also returns true.
    /// </summary>
    public bool Exceeds(object value, Shape declared, int bytes)
    {
        _maxBytes = bytes;
        WritePasses(value, declared, onlyDiscovers: false);
        return _failure is not null;
    }

    /// <summary>
    /// Encodes an object's content as it would be written inside one of the <see cref="StaticInstances"/> (objects that static read-only
    /// members hold), even if it is one itself. A reader compares a stored static instance with its own process's in this form.
    /// </summary>
    public ReadOnlySpan<byte> WriteContent(object value)
    {
        _isInConstant = true;
        return WriteRoot(value, Shape.Any);
    }

    /// <summary>
    /// Runs an object's <c>OnSerializing</c> callbacks, once for each encoding. A static instance needs none, because the reader uses its
    /// own.
    /// </summary>
    public void Pack(object instance, Callbacks callbacks)
    {
        if (!_isInConstant)
        {
            Traits |= ValueTraits.IsPacked;
            _packed ??= new PackedObjects(undoes: !IsRequest);
            _packed.Pack(instance, callbacks);
        }
    }

    /// <summary>
    /// Writes a nested value; the shapes, which write the content of one type each, call this for each member and item. A failure is
    /// recorded and not thrown, because rethrowing at every level to collect the path would overflow the stack for deep values.
    /// <paramref name="member"/> names the value in that path.
    /// </summary>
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
            _depth++;
            if (_depth > MaxDepth || (_depth > 16 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
            {
                throw new NotSupportedException($"it is nested deeper than {_depth - 1} levels; keep long chains in a collection.");
            }

            bool isForComparison = Order is not null || _use == ValueUse.StorableParts;
            if (!isForComparison || (declared.IsLeaf && value.GetType() == declared.Type))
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

    /// <summary>
    /// Writes the items of a sequence as an array. A lazy sequence is evaluated first. For a digest, a sequence whose order does not count
    /// is marked as a set.
    /// </summary>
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
    /// <param name="second">The declared shape of the values; null if the items are not pairs.</param>
    /// <param name="keepsAll">True if the array would not be valid with fewer items, so that <see cref="Runs"/> must take none out.</param>
    public void WriteItems(IEnumerable items, Shape first, Shape? second, bool keepsAll = false)
    {
        if (_isDiscovering && CapturePlan.HasNoIdentity(first.Type) && (second is null || CapturePlan.HasNoIdentity(second.Type)))
        {
            items = Array.Empty<object>();
        }

        Json.WriteStartArray();
        IEnumerator enumerator = items.GetEnumerator();
        using IDisposable? cleanup = enumerator as IDisposable;
        bool hasRuns = Runs is not null && !keepsAll && !_isInConstant && !_isDiscovering;
        bool wasCut = false;
        int runStart = -1;
        int links = _links;
        while (_failure is null && enumerator.MoveNext())
        {
            if (second is null)
            {
                Write(enumerator.Current, first);
            }
            else
            {
                Json.WriteStartArray();
                Write(enumerator.Current, first);
                enumerator.MoveNext();
                Write(enumerator.Current, second);
                Json.WriteEndArray();
            }

            if (_isDiscovering && Position >= ItemRuns.MinBytes)
            {
                TruncateBuffer(0);
            }
            else if (hasRuns && (runStart < 0 || links != _links))
            {
                // A run begins after the first item, and again after each item that is tied to the rest of the value.
                runStart = Position;
                links = _links;
            }
            else if (hasRuns && Position - runStart >= ItemRuns.MinBytes)
            {
                TakeRun(runStart, first, second);
                links = _links;
                wasCut = true;
            }
        }

        if (wasCut && Position > runStart)
        {
            TakeRun(runStart, first, second);
        }

        Json.WriteEndArray();
    }

    /// <summary>
    /// True for an empty array or an empty immutable collection. Its identity is not tracked, because reading gives the one shared empty
    /// instance anyway.
    /// </summary>
    private static bool IsEmptyAndImmutable(object value, Shape shape) => value is Array { Length: 0 }
        || (shape is CollectionShape { IsMutable: false } && value is ICollection { Count: 0 });

    /// <summary>
    /// Returns the shape that writes a value's actual type. It throws if that type cannot be stored, or would not be read back as the
    /// declared type.
    /// </summary>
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

    /// <summary>
    /// Returns the UTF-8 name under which a type is written, which is the previous build's name during a <see cref="Translation"/>.
    /// </summary>
    private byte[] NameOf(Shape shape, Shape declared)
    {
        byte[] name = declared.Names.NameOf(shape.Type, _use is ValueUse.Request or ValueUse.State);
        return Translation?.NameOf(shape.Type, declared, name) ?? name;
    }

    /// <summary>
    /// Writes the root value in one or two passes. The first finds out which instances are shared. A second follows if those need IDs, or
    /// if the first only explored a captured value. A failure is left in <see cref="_failure"/>.
    /// </summary>
    private void WritePasses(object value, Shape declared, bool onlyDiscovers)
    {
        try
        {
            // A captured value's bytes are handed on as they are written, so its first pass only discovers the shared instances.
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
            _failure ??= failure;
            _packed = null;
        }
    }

    /// <summary>
    /// Throws the recorded failure, if there is one, with the path from the root's type to the member that could not be written.
    /// </summary>
    private void ThrowIfFailed(object value)
    {
        if (_failure is not null)
        {
            string path = string.Join('.', _failedPath.Take(12).Prepend(TypeNames.Display(value.GetType())));
            throw RaftSerializationException.CannotStore(path, _failure.Message, _failure);
        }
    }

    /// <summary>
    /// Hands the items that were written since position <paramref name="start"/> to <see cref="Runs"/>, and removes them from the buffer,
    /// so that a large value is never in memory at once. Does nothing after a failure.
    /// </summary>
    private void TakeRun(int start, Shape first, Shape? second)
    {
        if (_failure is null)
        {
            Json.Flush();
            Runs!.Take(_buffer.WrittenMemory, start, first, second);
            TruncateBuffer(start);
            _links++;
        }
    }

    /// <summary>Flushes the JSON writer, and discards the output after the first <paramref name="length"/> bytes.</summary>
    private void TruncateBuffer(int length)
    {
        Json.Flush();
        _buffer.ResetWrittenCount();
        _buffer.Advance(length);
    }

    /// <summary>
    /// Writes the whole value once, from an empty buffer: the format's first byte, the type's name, a space, and the JSON.
    /// </summary>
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

    /// <summary>
    /// Writes a value that is only compared, never read back. With an <see cref="Order"/>, it tracks the position in the state, which
    /// decides for each sequence whether the order of its items affects the digest. Without one, a value that cannot be stored is written
    /// as null.
    /// </summary>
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

    /// <summary>
    /// Writes a value that is not null: as a reference if it was written before, as plain content if the declared type says all, and
    /// otherwise in an envelope with its type, ID or static name.
    /// </summary>
    private void WriteValue(object value, Shape declared)
    {
        Shape shape = ShapeOf(value, declared);
        int id = 0;
        string? constant = null;
        if (shape.HasIdentity && !IsEmptyAndImmutable(value, shape))
        {
            // A constant is read as this process's instance, so its parts are never the same instances as anything outside it.
            constant = _isInConstant && _depth == 1 ? null : (shape as ObjectShape)?.Constants.NameOf(value);
            bool isTree = Capture is not null && !_isDiscovering && _shared.Count == 0;
            bool mayBeShared = constant is null && !_isInConstant && !isTree;
            if (mayBeShared && TryWriteReference(value))
            {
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

        WriteEnvelope(value, shape, isNamed ? declared : null, id, constant, definition);
    }

    /// <summary>
    /// Writes a reference if this instance was written before, and returns true. Otherwise it notes the instance as seen, and returns
    /// false, so that the caller writes its content.
    /// </summary>
    private bool TryWriteReference(object value)
    {
        bool isNew = _seen.Add(value);
        if (isNew)
        {
            return false;
        }

        _links++;
        _shared.TryAdd(value, _shared.Count + 1);
        Json.WriteStartObject();
        Json.WriteNumber(Tags.Ref, _shared[value]);
        Json.WriteEndObject();
        return true;
    }

    /// <summary>Writes a value inside a JSON object whose <see cref="Tags"/> tell the reader more than its content does.</summary>
    /// <param name="value">The value.</param>
    /// <param name="shape">The shape of its actual type.</param>
    /// <param name="declared">The declared shape if the type has to be named; otherwise null.</param>
    /// <param name="id">The ID by which later references name this instance; 0 if there are none.</param>
    /// <param name="constant">The name of the static member that holds this instance, if any.</param>
    /// <param name="definition">Any other text for <see cref="Tags.Static"/>, such as the link of a view.</param>
    private void WriteEnvelope(object value, Shape shape, Shape? declared, int id, string? constant, string? definition)
    {
        Json.WriteStartObject();
        if (declared is not null)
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

    /// <summary>
    /// Returns the tag that links a <c>Keys</c> or <c>Values</c> view to its dictionary, so that it is a live view again after reading.
    /// Null for any other value, and in requests and replies: those do not change, so a list is as good as the view.
    /// </summary>
    private string? LinkOf(object value)
    {
        if (_use is ValueUse.Request or ValueUse.Reply || _isInConstant || ViewLinks.KindOf(value.GetType()) is not { } kind)
        {
            return null;
        }

        _views ??= new();
        if (_views.Meet(value) is not { } owner)
        {
            return null;
        }

        _links++;
        return FormattableString.Invariant($"{kind}{_shared[owner]}");
    }

    /// <summary>
    /// Enumerates a lazy sequence into a list, only once even if the value is written twice. It throws beyond <see cref="MaxLazyItems"/>.
    /// </summary>
    private List<object?> Evaluate(IEnumerable lazy)
    {
        List<object?> items = Memo.Of(lazy, static l => l.Cast<object?>().Take(MaxLazyItems + 1).ToList());
        return items.Count <= MaxLazyItems ? items : throw new NotSupportedException("the lazy sequence has more than 10 million items.");
    }
}
