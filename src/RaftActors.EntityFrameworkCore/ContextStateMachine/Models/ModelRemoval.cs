namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

/// <summary>Takes types and properties out of a model, with everything that refers to them, as if they had been ignored.</summary>
internal static class ModelRemoval
{
    public static void Remove(IMutableModel model, HashSet<IMutableEntityType> types, HashSet<IReadOnlyProperty> properties)
    {
        IMutableEntityType[] all = [.. model.GetEntityTypes()];
        HashSet<IMutableForeignKey> keys =
        [
            .. all.SelectMany(static type => type.GetDeclaredForeignKeys()).Where(key =>
                types.Contains(key.DeclaringEntityType) || types.Contains(key.PrincipalEntityType)
                || key.Properties.Concat(key.PrincipalKey.Properties).Any(properties.Contains)),
        ];
        IMutableSkipNavigation[] manyToMany =
        [
            .. all.SelectMany(static type => type.GetDeclaredSkipNavigations())
                .Where(navigation => keys.Contains(navigation.ForeignKey!) || keys.Contains(navigation.Inverse?.ForeignKey!)),
        ];

        // Conventions would put back what is removed, unless they see it ignored.
        using (model.DelayConventions())
        {
            Array.ForEach(manyToMany, static navigation => navigation.SetInverse(null));
            foreach (IMutableSkipNavigation navigation in manyToMany)
            {
                navigation.DeclaringEntityType.AddIgnored(navigation.Name);
                navigation.DeclaringEntityType.RemoveSkipNavigation(navigation);
            }

            foreach (IMutableForeignKey key in keys)
            {
                IMutableNavigation?[] navigations = [key.DependentToPrincipal, key.PrincipalToDependent];
                Array.ForEach(navigations, static navigation => navigation?.DeclaringEntityType.AddIgnored(navigation.Name));
                key.DeclaringEntityType.RemoveForeignKey(key);
            }

            foreach (IMutableEntityType type in types.OrderByDescending(static type => type.GetAllBaseTypes().Count()))
            {
                model.RemoveEntityType(type);
                if (!type.HasSharedClrType)
                {
                    model.AddIgnored(type.Name);
                }
            }

            foreach (IMutableEntityType type in all.Except(types))
            {
                if (type.BaseType is null && type.FindDiscriminatorProperty() is { } discriminator && properties.Contains(discriminator))
                {
                    type.SetDiscriminatorProperty(null);
                }

                RemoveFrom(type, properties);
            }
        }
    }

    private static void RemoveFrom(IMutableTypeBase type, HashSet<IReadOnlyProperty> removed)
    {
        foreach (IMutableProperty property in type.GetDeclaredProperties().Where(p => removed.Contains(p) && !p.IsPrimaryKey()).ToArray())
        {
            Array.ForEach([.. property.GetContainingIndexes()], static index => index.DeclaringEntityType.RemoveIndex(index));
            Array.ForEach([.. property.GetContainingKeys()], static key => key.DeclaringEntityType.RemoveKey(key));
            type.AddIgnored(property.Name);
            type.RemoveProperty(property);
        }

        foreach (IMutableComplexProperty part in type.GetDeclaredComplexProperties().ToArray())
        {
            RemoveFrom(part.ComplexType, removed);
            if (!part.ComplexType.GetProperties().Any() && !part.ComplexType.GetComplexProperties().Any())
            {
                type.AddIgnored(part.Name);
                type.RemoveComplexProperty(part);
            }
        }
    }
}
