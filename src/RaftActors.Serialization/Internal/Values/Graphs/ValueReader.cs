using System.Runtime.CompilerServices;
using System.Text.Json;
using Akka.Actor;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// Deserializes one object graph from the <see cref="ValueFormat"/>. It tracks the depth, the shared references, and the work that has to
/// wait for the end of a cycle, while each type's <see cref="Shape"/> reads the content.
/// </summary>
internal sealed class ValueReader(ReadOnlyMemory<byte> bytes, ExtendedActorSystem system, ValueUse use)
{
    /// <summary>The instances read so far that have several references, by their IDs; null while there is none.</summary>
    private Dictionary<int, object>? _shared;

    /// <summary>The state that only values with shared references or deferred work need; null until it is first used.</summary>
    private RareState? _rare;

    /// <summary>The nesting level of the value that is being read; 1 for the root.</summary>
    private int _depth;

    /// <summary>
    /// The ID of the value that is being read, from the JSON envelope around it; 0 if it has none. An instance with several references has
    /// one, and is registered under it, so that later references find it.
    /// </summary>
    private int _currentId;

    /// <summary>The actor system that resolves actor references and provides Akka's serializers.</summary>
    public ExtendedActorSystem System => system;

    /// <summary>True if the value is a result or answer. Its reader ignores members that it does not know.</summary>
    public bool IsReply => use == ValueUse.Reply;

    /// <summary>True if the value is the state in a snapshot.</summary>
    public bool IsState => use == ValueUse.State;

    /// <summary>True if the value was just written, and is read only to check that it comes back equal.</summary>
    public bool IsReadBack => use == ValueUse.Comparison;

    /// <summary>The set of the instances read so far that have several references; null if there is none.</summary>
    public IReadOnlySet<object>? Shared
    {
        get
        {
            if (_shared is null)
            {
                return null;
            }

            return Rare.Shared ??= new(_shared.Values, ReferenceEqualityComparer.Instance);
        }
    }

    /// <summary>
    /// The steps that wait until all fields are read, such as filling a collection whose items refer to objects that may be incomplete.
    /// </summary>
    public PendingWork Deferred => Rare.Deferred ??= new();

    /// <summary>
    /// A checkpoint of the objects that the application's code, such as a constructor, gets before the whole value is read. That code's
    /// changes to them are undone when all fields are read.
    /// </summary>
    public Checkpoint Early => Rare.Early ??= new(withExcluded: false, Shared, IsOpen);

    /// <summary>The steps that run last, after the <see cref="Deferred"/> ones, when all objects are complete.</summary>
    public PendingWork Final => Rare.Final ??= new();

    /// <summary>
    /// The values that the data has defined by name, such as time zones, by type and name. Only the first use of a name carries the
    /// definition, so later uses are resolved here.
    /// </summary>
    public Dictionary<(Type Type, string Name), object> Defined => Rare.Defined ??= [];

    /// <summary>The name of the member that is being read, for error messages; null at the root.</summary>
    public string? Member { get; set; }

    /// <summary>Caches what must be computed only once for an instance while this value is read.</summary>
    public InstanceMemo Memo => field ??= new InstanceMemo();

    /// <summary>
    /// How many references to earlier instances have been read. If it rises while a shape reads its content, that content may lead to an
    /// object that is not complete yet.
    /// </summary>
    public int References { get; private set; }

    /// <summary>The state for shared references and deferred work, which is created at its first use.</summary>
    private RareState Rare => _rare ??= new();

    /// <summary>
    /// Reads the whole value, and then runs the steps that had to wait for its end. Bad data becomes an <see cref="InvalidDataException"/>
    /// that names the type and the member.
    /// </summary>
    public object ReadRoot(Shape shape)
    {
        try
        {
            Utf8JsonReader json = ValueFormat.Open(bytes.Span);
            object value = Read(ref json, shape) ?? throw new JsonException("The value is null.");
            _rare?.Early?.Restore();
            _rare?.Links?.ForEach(static link => link());
            _rare?.Deferred?.Run(Shared);
            _rare?.Final?.Run(Shared);
            if (json.Read())
            {
                throw new JsonException("Data follows the value.");
            }

            return _rare?.Views?.ForSecondReading(_shared) is { } views ? ReadAgain(shape, views) : value;
        }
        catch (Exception e) when (e is not (NewerVersionNeededException or OutOfMemoryException))
        {
            string where = Member is null ? string.Empty : $" at its member {Member}, whose type may have changed";
            throw new InvalidDataException($"A stored {TypeNames.Display(shape.Type)} cannot be read{where}: {e.Message}", e);
        }
    }

    /// <summary>
    /// Reads the nested value at the current token, with or without an envelope (a JSON object that adds its type or ID); the shapes, which
    /// read the content of one type each, call this for each member and item. <paramref name="member"/> names the value in error messages.
    /// </summary>
    public object? Read(ref Utf8JsonReader json, Shape declared, string? member = null)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        _depth++;
        if (_depth > ValueWriter.MaxDepth || (_depth > 16 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
        {
            throw new JsonException($"It is nested deeper than {_depth - 1} levels.");
        }

        int outerId = _currentId;
        string? outerMember = Member;
        _currentId = 0;
        Member = member ?? Member;

        // The format has no whitespace, so the bytes show an envelope without a second reader.
        bool isEnvelope = json.TokenType == JsonTokenType.StartObject && bytes.Span[(int)json.BytesConsumed..].StartsWith("\"$"u8);
        object value = isEnvelope ? ReadEnvelope(ref json, declared) : declared.Read(ref json, this);
        _currentId = outerId;
        Member = outerMember;
        _depth--;
        return value;
    }

    /// <summary>Reads an array of items, or of pairs if there is a second shape. Keys and values alternate in the result.</summary>
    public List<object?> ReadItems(ref Utf8JsonReader json, Shape first, Shape? second)
    {
        Tags.Expect(ref json, JsonTokenType.StartArray);
        List<object?> items = [];
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            if (second is null)
            {
                items.Add(Read(ref json, first));
                continue;
            }

            Tags.Expect(ref json, JsonTokenType.StartArray);
            json.Read();
            items.Add(Read(ref json, first));
            json.Read();
            items.Add(Read(ref json, second));
            json.Read();
            Tags.Expect(ref json, JsonTokenType.EndArray);
        }

        return items;
    }

    /// <summary>
    /// Registers the instance that is being read under its ID, if it has one, so that its own content and later values can refer to it. The
    /// caller must continue with the returned instance, which may be another one when the value is read a second time to link a
    /// dictionary's views.
    /// </summary>
    public T Created<T>(T instance)
        where T : class
    {
        if (_currentId != 0)
        {
            instance = (T?)_rare?.Views?.InPlaceOf(instance, _currentId) ?? instance;
            _shared ??= [];
            _shared[_currentId] = instance;
            _rare?.Shared?.Add(instance);
        }

        return instance;
    }

    /// <summary>
    /// Defers a step that puts a node into its linked list until all fields are read. It runs before any of the application's code sees
    /// that list.
    /// </summary>
    public void Link(Action link)
    {
        Rare.Links ??= [];
        Rare.Links.Add(link);
    }

    /// <summary>True if this shared instance is still being read, so that its content is incomplete.</summary>
    private bool IsOpen(object instance) => Rare.OpenIds.Exists(id => ReferenceEquals(_shared!.GetValueOrDefault(id), instance));

    /// <summary>
    /// Reads the value a second time, because a <c>Keys</c> or <c>Values</c> view preceded its dictionary. The dictionary's type is known
    /// now, so the view can be linked to it.
    /// </summary>
    private object ReadAgain(Shape shape, ViewOwners views) =>
        new ValueReader(bytes, system, use) { _rare = new() { Views = views } }.ReadRoot(shape);

    /// <summary>
    /// Reads a value that is wrapped in <see cref="Tags"/>: a reference to an earlier instance, or content with its type, ID or static
    /// name. A static instance or a dictionary's view is resolved to the real one where possible.
    /// </summary>
    private object ReadEnvelope(ref Utf8JsonReader json, Shape declared)
    {
        Shape shape = declared;
        json.Read();
        if (Tags.Take(ref json, Tags.Ref))
        {
            return ReadReference(ref json, declared);
        }

        if (Tags.Take(ref json, Tags.Type))
        {
            shape = json.ValueIsEscaped ? shape.Names.Resolve(json.GetString()!) : shape.Names.Resolve(json.ValueSpan);
            json.Read();
        }

        if (Tags.Take(ref json, Tags.Id))
        {
            _currentId = json.GetInt32();
            json.Read();
        }

        object? constant = null;
        string? name = null;
        if (Tags.Take(ref json, Tags.Static))
        {
            name = json.GetString()!;
            constant = (shape as ObjectShape)?.Constants.Find(name);
            json.Read();
            if (json.TokenType == JsonTokenType.EndObject)
            {
                return constant ?? throw UnknownName.Of($"static member '{name}' of {TypeNames.Display(shape.Type)}", name);
            }
        }

        Tags.Expect(ref json, Tags.Value);
        object value = ReadContent(ref json, shape, name);
        Tags.ExpectEnd(ref json);

        if (shape is CollectionShape && name is not null && ViewOwners.IsLink(name))
        {
            // Like any reference, it may lead to something that is not complete yet.
            References++;
            Rare.Views ??= new();
            return Rare.Views.ViewOf(name, _shared) is { } view && declared.Type.IsInstanceOfType(view) ? Created(view) : value;
        }

        // A static member can hold something else in this process. The stored content decides.
        return constant is not null && ValueFormat.HasContentOf(constant, value, system) ? constant : value;
    }

    /// <summary>Reads the ID in a reference, and returns the instance that was read earlier with that ID.</summary>
    private object ReadReference(ref Utf8JsonReader json, Shape declared)
    {
        References++;
        object? target = _shared?.GetValueOrDefault(json.GetInt32());
        Tags.ExpectEnd(ref json);
        return declared.Type.IsInstanceOfType(target)
            ? target
            : throw new JsonException("It refers to an immutable collection that contains it, or into a member that was removed.");
    }

    /// <summary>
    /// Reads the content inside an envelope, and registers the instance under its ID. The instance counts as open meanwhile, because its
    /// content may refer to it. <paramref name="name"/> is the envelope's <see cref="Tags.Static"/>, if it has one.
    /// </summary>
    private object ReadContent(ref Utf8JsonReader json, Shape shape, string? name)
    {
        List<int>? open = _currentId == 0 ? null : Rare.OpenIds;
        open?.Add(_currentId);
        object content = shape switch
        {
            DefinedShape defined => defined.Read(ref json, this, name),
            ObjectShape fields => fields.Read(ref json, this, isPacked: name is Tags.Packed),
            _ => shape.Read(ref json, this),
        };
        object value = Created(content);
        open?.RemoveAt(open.Count - 1);
        return value;
    }

    /// <summary>
    /// The part of a reader's state that most values never need. It is kept apart to keep the reader small, because one is allocated for
    /// each command.
    /// </summary>
    private sealed class RareState
    {
        /// <summary>The instances read so far that have several references, as a set by identity; null until it is first needed.</summary>
        public HashSet<object>? Shared { get; set; }

        /// <summary>The IDs of the shared instances that are still being read, outermost first.</summary>
        public List<int> OpenIds => field ??= [];

        /// <summary>
        /// The saved content of the objects that the application's code gets before the whole value is read, so that its changes can be
        /// undone; null until that happens.
        /// </summary>
        public Checkpoint? Early { get; set; }

        /// <summary>Links <c>Keys</c> and <c>Values</c> views to their dictionaries; null until a view is read.</summary>
        public ViewOwners? Views { get; set; }

        /// <summary>The steps that put nodes into their linked lists once all fields are read; null if there is none.</summary>
        public List<Action>? Links { get; set; }

        /// <summary>The steps that wait until all fields are read; null if there is none.</summary>
        public PendingWork? Deferred { get; set; }

        /// <summary>The steps that wait until all objects are complete; null if there is none.</summary>
        public PendingWork? Final { get; set; }

        /// <summary>
        /// The values that the data has defined by name, such as time zones, for later uses of the name; null until one is read.
        /// </summary>
        public Dictionary<(Type Type, string Name), object>? Defined { get; set; }
    }
}
