using System.Collections;
using System.Collections.Concurrent;
using System.Dynamic;
using Newtonsoft.Json.Linq;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// Decides, while a state is written for its digest, whose order counts. It counts for what the state keeps. It does not for what
/// <c>Save</c> makes on each call, which may be a copy of a hash table. The decision must be the same for the restored state, in which
/// lazy sequences, and views such as <c>Keys</c> without their dictionary, have become lists.
/// </summary>
/// <param name="kept">The instances that an earlier call of <c>Save</c> has returned too; null for all.</param>
/// <param name="layout">Is told of the decisions.</param>
internal sealed class SequenceOrder(IReadOnlySet<object>? kept, DigestLayout? layout)
{
    public DigestLayout? Layout => layout;

    /// <summary>The position of the value that is being written.</summary>
    public Place Current { get; set; }

    public void Enter(object value, Shape shape, Shape declared, string? member)
    {
        if (shape.Type != declared.Type)
        {
            layout?.AddUndeclared(shape);
        }

        Place holder = Current;
        bool isKept = holder.KeepsAll || (shape.HasIdentity ? kept?.Contains(value) != false : holder.IsKept);
        Type definition = ShapeAnalysis.Definition(shape.Type);
        bool isList = definition == typeof(List<>), packs = shape is ObjectShape { Callbacks.Packs: true };

        // Where Save has put it, this may be the Keys of a dictionary that Load rebuilds, or the list that a kept Keys has become.
        bool mayBeAView = isList && !holder.IsKept && !HasOrder(declared.Type);

        // These make their parts each time that they are written, although the state keeps what the parts stand for.
        bool makesParts = (isList && value.GetType() != shape.Type) || shape is ObjectShape { Collection: not null }
            || definition == typeof(IGrouping<,>) || value is ArrayList or JArray;
        bool keepsAll = holder.KeepsAll || (isKept && makesParts);
        bool counts = isKept && !mayBeAView && !holder.HasLooseParts && definition != typeof(ConcurrentBag<>);
        Type? owner = shape is ObjectShape ? shape.Type : holder.Owner;
        Current = new(isKept, keepsAll && !packs, packs || value is JObject or ExpandoObject, counts, owner, member ?? holder.Member);
    }

    private static bool HasOrder(Type declared) => declared.IsInterface
        ? declared == typeof(IList) || ShapeAnalysis.Definition(declared) == typeof(IList<>)
            || ShapeAnalysis.Definition(declared) == typeof(IReadOnlyList<>)
        : declared != typeof(object);

    /// <param name="IsKept">The state keeps this value.</param>
    /// <param name="KeepsAll">So it does with everything inside.</param>
    /// <param name="HasLooseParts">It is a table of names, or <c>[OnSerializing]</c> fills its members, perhaps from a hash table.</param>
    /// <param name="Counts">If it is a sequence, its order counts.</param>
    /// <param name="Owner">The type of the innermost object.</param>
    /// <param name="Member">The innermost member.</param>
    public readonly record struct Place(bool IsKept, bool KeepsAll, bool HasLooseParts, bool Counts, Type? Owner, string? Member);
}
