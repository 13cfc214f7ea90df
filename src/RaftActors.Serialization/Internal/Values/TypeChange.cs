using System.Reflection;

namespace RaftActors.Internal.Values;

/// <summary>One difference between this build's types and those of a <see cref="FinalizedForm"/>, other than a declared rename.</summary>
/// <param name="What">The kind of difference.</param>
/// <param name="Owner">The type; for a removed type, its base.</param>
/// <param name="Name">The member, the enum value or the removed type.</param>
/// <param name="IsDeclared">It has its <see cref="AddedLaterAttribute"/> or <see cref="RemovedMemberAttribute"/>.</param>
internal sealed record TypeChange(TypeChange.Kind What, Type Owner, string? Name, bool IsDeclared)
{
    // A generic type can expand without end.
    private const int MaxTypes = 10_000;

    internal enum Kind { AddedType, AddedMember, AddedValue, RetypedMember, RemovedType, RemovedMember, RemovedValue }

    /// <summary>As a C# programmer reads it.</summary>
    public string Subject =>
        What == Kind.RemovedType ? Name! : TypeNames.Display(ShapeAnalysis.Definition(Owner)) + (Name is null ? null : $".{Name}");

    /// <summary>
    /// What a <see cref="Translation"/> can meet in the values of these types. What lies behind an added type or member is not looked at:
    /// the finalized build never gets that far.
    /// </summary>
    /// <param name="roots">The declared types.</param>
    /// <param name="form">It has a recorded schema.</param>
    public static IEnumerable<TypeChange> Below(IEnumerable<Type> roots, FinalizedForm form)
    {
        List<TypeChange> changes = [];
        HashSet<Type> seen = [];
        Queue<Type> open = new(roots);
        while (seen.Count < MaxTypes && open.TryDequeue(out Type? type))
        {
            if (seen.Add(type))
            {
                foreach (Type next in Visit(Shape.Of(type), form, changes))
                {
                    open.Enqueue(next);
                }
            }
        }

        return changes.DistinctBy(change => (change.What, ShapeAnalysis.Definition(change.Owner), change.Name));
    }

    private static List<Type> Visit(Shape shape, FinalizedForm form, List<TypeChange> changes)
    {
        Type type = shape.Type;
        if (form.IsNew(type))
        {
            changes.Add(Added(type));
            return [];
        }

        if (form.Find(type) is not { } entry)
        {
            return [.. shape.Parts.Select(part => part.Type)];
        }

        List<Type> next = [];
        if (shape is EnumShape values)
        {
            changes.AddRange(
                from field in type.GetFields(BindingFlags.Public | BindingFlags.Static)
                where form.NameOf(values, field.GetValue(null)!, field.Name) is null
                select new TypeChange(Kind.AddedValue, type, field.Name, field.IsDefined(typeof(AddedLaterAttribute))));
            changes.AddRange(
                entry.Members.Where(m => values.Find(m.Name) is null).Select(m => new TypeChange(Kind.RemovedValue, type, m.Name, false)));
        }
        else if (shape is ObjectShape fields)
        {
            FinalizedForm.Members members = form.MembersOf(fields);
            HashSet<StoredMember> unchanged = [];
            foreach ((StoredMember own, FinalizedForm.Member? earlier) in fields.Members.Zip(members.Own))
            {
                if (earlier is { OtherType: null })
                {
                    unchanged.Add(own);
                }
                else
                {
                    changes.Add(new(earlier is null ? Kind.AddedMember : Kind.RetypedMember, type, own.Name, own.IsAddedLater));
                }

                // With another type, such as a nullable one, it still leads to what the finalized build reads there.
                next.AddRange(earlier?.OtherType is null ? [] : ApplicationTypes.Flatten(own.Field.FieldType).Where(IsKnown));
            }

            changes.AddRange(members.Removed.Select(name => new TypeChange(Kind.RemovedMember, type, name, fields.Dropped.Contains(name))));
            next.AddRange(fields.PartsThrough(unchanged.Contains).Select(part => part.Type));
        }

        if (!type.IsSealed)
        {
            ILookup<bool, Type> subtypes = form.Own.Shapes.Select(s => s.Type).Where(t => !t.IsAbstract && TypeNames.Derives(t, type))
                .ToLookup(t => form.IsNewSubtype(t, type));
            changes.AddRange(subtypes[true].Select(Added));
            next.AddRange(subtypes[false]);
            changes.AddRange(RemovedSubtypes(type, form));
        }

        return next;

        bool IsKnown(Type part) => !part.ContainsGenericParameters && form.Find(part) is not null;
    }

    private static TypeChange Added(Type type) => new(Kind.AddedType, type, null, type.IsDefined(typeof(AddedLaterAttribute), false));

    // A schema does not say which types are abstract. One that others derive from is taken to be.
    private static IEnumerable<TypeChange> RemovedSubtypes(Type type, FinalizedForm form)
    {
        int parent = form.EntryOf(ShapeAnalysis.Definition(type))!.Value;
        IEnumerable<int> bases = form.Own.Types.Select(form.Find).Concat(form.RemovedTypes.Select(t => t.Entry))
            .SelectMany(entry => entry?.Bases ?? []);
        return from removed in form.RemovedTypes
               where removed.Entry.Bases.Contains(parent) && !bases.Contains(removed.Number)
               select new TypeChange(Kind.RemovedType, type, removed.Entry.Name, false);
    }
}
