using System.Reflection;
using System.Runtime.Loader;

namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>Finds the tests that mutants name, in the assemblies of other test projects.</summary>
internal static class TestMethods
{
    /// <summary>Loads a built test project and its dependencies apart from this one's, to look at its types.</summary>
    public static Assembly Load(string project)
    {
        AssemblyLoadContext context = new(project);
        context.Resolving += (_, name) => File.Exists(PathOf(name.Name!)) ? context.LoadFromAssemblyPath(PathOf(name.Name!)) : null;
        return context.LoadFromAssemblyPath(PathOf(project));

        string PathOf(string assembly) => Path.Combine(BuildOutput.OfTests(project), $"{assembly}.dll");
    }

    /// <param name="test"><c>Class.Method</c>. The class may have the last parts of its namespace before it.</param>
    public static MethodInfo Find(Assembly tests, string test)
    {
        int dot = test.LastIndexOf('.');
        MethodInfo[] methods =
        [
            .. tests.GetExportedTypes()
                .Where(type => !type.IsAbstract && $".{type.FullName}".EndsWith($".{test[..dot]}", StringComparison.Ordinal))
                .SelectMany(type => type.GetMethods())
                .Where(method => method.Name == test[(dot + 1)..] && method.IsDefined(typeof(FactAttribute))),
        ];
        Assert.True(methods.Length == 1, $"{tests.GetName().Name} has {methods.Length} tests named {test}, instead of one.");
        return methods[0];
    }

    public static bool IsExtended(MethodInfo test) => test.CustomAttributes.Concat(test.ReflectedType!.CustomAttributes).Any(
        attribute => attribute.AttributeType == typeof(TraitAttribute) && attribute.ConstructorArguments is [_, { Value: "Extended" }]);
}
