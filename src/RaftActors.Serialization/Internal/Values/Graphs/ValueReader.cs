using System.Runtime.CompilerServices;
using System.Text.Json;
using Akka.Actor;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>The state of one decoding: depth, shared references, and work that waits for the end of a cycle.</summary>
internal sealed class ValueReader(ReadOnlyMemory<byte> bytes, ExtendedActorSystem system, ValueUse use)
{
    private Dictionary<int, object>? _shared;
    private Rarities? _rarities;
    private int _depth;
    private int _id;

    public ExtendedActorSystem System => system;

    public bool IsReply => use == ValueUse.Reply;

    public bool IsState => use == ValueUse.State;

    public bool IsReadBack => use == ValueUse.Comparison;

    /// <summary>The instances so far that have several references.</summary>
    public IReadOnlySet<object>? Shared => _shared is null ? null : Rare.Shared ??= new(_shared.Values, ReferenceEqualityComparer.Instance);

    /// <summary>The work that waits until all fields are read.</summary>
    public PendingWork Deferred => Rare.Deferred ??= new();

    /// <summary>The checkpoint for work that cannot wait. It is restored when all fields are read.</summary>
    public Checkpoint Early => Rare.Early ??= new(withExcluded: false, Shared, IsOpen);

    /// <summary>The work that waits until all objects are complete.</summary>
    public PendingWork Final => Rare.Final ??= new();

    /// <summary>What each name of a <see cref="DefinedShape"/> was last defined as.</summary>
    public Dictionary<(Type Type, string Name), object> Defined => Rare.Defined ??= [];

    /// <summary>The member that is being read, for error messages.</summary>
    public string? Member { get; set; }

    public InstanceMemo Memo => field ??= new InstanceMemo();

    /// <summary>How many references to earlier instances have been read.</summary>
    public int References { get; private set; }

    private Rarities Rare => _rarities ??= new();

    public object ReadRoot(Shape shape)
    {
        try
        {
            Utf8JsonReader json = ValueFormat.Open(bytes.Span);
            object value = Read(ref json, shape) ?? throw new JsonException("The value is null.");
            _rarities?.Early?.Restore();
            _rarities?.Links?.ForEach(static link => link());
            _rarities?.Deferred?.Run(Shared);
            _rarities?.Final?.Run(Shared);
            return json.Read() ? throw new JsonException("Data follows the value.")
                : _rarities?.Views?.ForSecondReading(_shared) is { } views ? ReadAgain(shape, views)
                : value;
        }
        catch (Exception e) when (e is not (NewerVersionNeededException or OutOfMemoryException))
        {
            string where = Member is null ? string.Empty : $" at its member {Member}, whose type may have changed";
            throw new InvalidDataException($"A stored {TypeNames.Display(shape.Type)} cannot be read{where}: {e.Message}", e);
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

        (int outerId, string? outerMember) = (_id, Member);
        (_id, Member) = (0, member ?? Member);

        // The format has no whitespace, so the bytes show an envelope without a second reader.
        bool isEnvelope = json.TokenType == JsonTokenType.StartObject && bytes.Span[(int)json.BytesConsumed..].StartsWith("\"$"u8);
        object value = isEnvelope ? ReadEnvelope(ref json, declared) : declared.Read(ref json, this);
        (_id, Member) = (outerId, outerMember);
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

    /// <summary>Registers the instance being read, so that its content can refer to it.</summary>
    public T Created<T>(T instance)
        where T : class
    {
        if (_id != 0)
        {
            instance = (T?)_rarities?.Views?.InPlaceOf(instance, _id) ?? instance;
            (_shared ??= [])[_id] = instance;
            _rarities?.Shared?.Add(instance);
        }

        return instance;
    }

    /// <summary>Puts a node into its linked list when all fields are read, before any of the application's code sees that list.</summary>
    public void Link(Action link) => (Rare.Links ??= []).Add(link);

    private bool IsOpen(object instance) => Rare.OpenIds.Exists(id => ReferenceEquals(_shared!.GetValueOrDefault(id), instance));

    private object ReadAgain(Shape shape, ViewOwners views) =>
        new ValueReader(bytes, system, use) { _rarities = new() { Views = views } }.ReadRoot(shape);

    private object ReadEnvelope(ref Utf8JsonReader json, Shape declared)
    {
        Shape shape = declared;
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
        List<int>? open = _id == 0 ? null : Rare.OpenIds;
        open?.Add(_id);
        object value = Created(shape switch
        {
            DefinedShape defined => defined.Read(ref json, this, name),
            ObjectShape fields => fields.Read(ref json, this, isPacked: name is Tags.Packed),
            _ => shape.Read(ref json, this),
        });
        open?.RemoveAt(open.Count - 1);
        Tags.ExpectEnd(ref json);

        if (shape is CollectionShape && name is not null && ViewOwners.IsLink(name))
        {
            // Like any reference, it may lead to something that is not complete yet.
            References++;
            return (Rare.Views ??= new()).ViewOf(name, _shared) is { } view && declared.Type.IsInstanceOfType(view) ? Created(view) : value;
        }

        // A static member can hold something else in this process. The stored content decides.
        return constant is not null && ValueFormat.HasContentOf(constant, value, system) ? constant : value;
    }

    /// <summary>What most values never need. It is kept apart because a reader is allocated for each command.</summary>
    private sealed class Rarities
    {
        public HashSet<object>? Shared { get; set; }

        /// <summary>The ids of the instances that are being read.</summary>
        public List<int> OpenIds => field ??= [];

        public Checkpoint? Early { get; set; }

        public ViewOwners? Views { get; set; }

        public List<Action>? Links { get; set; }

        public PendingWork? Deferred { get; set; }

        public PendingWork? Final { get; set; }

        public Dictionary<(Type Type, string Name), object>? Defined { get; set; }
    }
}
