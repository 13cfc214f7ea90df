using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.Loader;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>One assembly in several load contexts: test runners load copies to inspect them, and plugins have their own.</summary>
[Trait("Tier", "Quick")]
public sealed class LoadContextSpec
{
    private readonly string _type = $"Ink{Guid.NewGuid():N}";
    private readonly byte[] _image;

    public LoadContextSpec()
    {
        PersistedAssemblyBuilder builder = new(new AssemblyName(_type), typeof(object).Assembly);
        TypeBuilder type = builder.DefineDynamicModule(_type).DefineType($"Paint.{_type}", TypeAttributes.Public, typeof(Paint));
        type.SetCustomAttribute(new CustomAttributeBuilder(typeof(FormerNameAttribute).GetConstructors()[0], [$"Old{_type}"]));
        type.CreateType();
        using MemoryStream image = new();
        builder.Save(image);
        _image = image.ToArray();
    }

    [Fact]
    public void A_copy_that_was_only_inspected_must_change_neither_stored_names_nor_what_they_resolve_to()
    {
        Type own = Load(AssemblyLoadContext.Default);
        string alone = new TypeNames(typeof(object)).Format(own, null);

        Load(new AssemblyLoadContext("inspection"));

        Assert.Equal(alone, new TypeNames(typeof(object)).Format(own, null));
        Assert.All([alone, $"/Old{_type}", $"/Paint.{_type}@{_type}"], name => Assert.Same(own, Resolve(name, typeof(object))));
        Assert.Same(own, Assert.Single(ApplicationTypes.SubtypesOf(typeof(Paint)), type => type.Name == _type));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_plugin_must_get_its_own_copy(bool isCollectible)
    {
        Load(AssemblyLoadContext.Default);
        Type first = Load(new AssemblyLoadContext("first", isCollectible));
        ApplicationTypes.AddRoot(first);
        Assert.Same(first, Resolve($"Paint/{_type}", typeof(object)));

        Type second = Load(new AssemblyLoadContext("second", isCollectible));
        ApplicationTypes.AddRoot(second);

        Assert.All([first, second], own => Assert.Same(own, Resolve($"Paint/{_type}", own)));
        Exception ambiguous = Assert.Throws<NewerVersionNeededException>(() => Resolve($"Paint/{_type}", typeof(object)));
        Assert.Contains("is loaded 2 times", ambiguous.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_reloaded_plugin_must_replace_the_one_that_is_unloading()
    {
        AssemblyLoadContext old = new("old", isCollectible: true);
        ApplicationTypes.AddRoot(Load(old));
        old.Unload();

        Type reloaded = Load(new AssemblyLoadContext("new", isCollectible: true));
        ApplicationTypes.AddRoot(reloaded);

        Assert.Same(reloaded, Resolve($"Paint/{_type}", typeof(object)));
    }

    private static Type Resolve(string name, Type declared) => new TypeNames(declared).Resolve(name).Type;

    private Type Load(AssemblyLoadContext context) => context.LoadFromStream(new MemoryStream(_image)).GetType($"Paint.{_type}")!;

    public class Paint;
}
