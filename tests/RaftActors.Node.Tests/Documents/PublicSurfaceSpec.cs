using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The packages' public types are those that the manual shows. What only our other assemblies need is internal.</summary>
[Trait("Tier", "Quick")]
public sealed class PublicSurfaceSpec
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static
        | BindingFlags.DeclaredOnly;

    private static readonly Type[] Exported =
    [
        .. from project in Directory.GetDirectories(Path.Combine(Repository.Root, "src"))
           let api = Path.Combine(project, "PublicAPI.Shipped.txt")
           where File.Exists(api)
           from type in Assembly.Load(Path.GetFileName(project)).GetExportedTypes()
           select type,
    ];

    [Fact]
    public void Nothing_public_must_be_hidden_from_code_completion()
    {
        Assert.Contains(typeof(RaftStream), Exported);

        // The compiler hides some members of its own.
        Assert.Empty(
            from type in Exported
            from member in type.GetMembers().Where(member => member.Module == type.Module).Append(type)
            where member.IsDefined(typeof(EditorBrowsableAttribute), false) && !member.IsDefined(typeof(CompilerGeneratedAttribute), false)
            select $"{type.FullName}: {member.Name}");
    }

    [Fact]
    public void A_public_type_must_be_named_in_the_manual_or_be_reached_from_one_that_is()
    {
        HashSet<string> words =
        [
            .. from page in Manual.Files
               where page == "README.md" || (page.StartsWith("docs/", StringComparison.Ordinal) && !page.Contains("/internals/"))
               from Match code in Regex.Matches(Manual.Text(page), "```.*?```|`[^`]+`|<xref:[^>]+>", RegexOptions.Singleline)
               from Match word in Regex.Matches(code.Value, @"\w+")
               select word.Value,
        ];

        // Callers meet an exception without any signature, and name an extension method without its class.
        Queue<Type> open = new(Exported.Where(type => words.Contains(type.Name.Split('`')[0]) || type.IsAssignableTo(typeof(Exception))
            || type.GetMethods().Any(method => method.IsDefined(typeof(ExtensionAttribute)) && words.Contains(method.Name))));
        HashSet<Type> unshown = [.. Exported.Except(open)];
        while (open.TryDequeue(out Type? shown))
        {
            foreach (Type reached in ReachedFrom(shown).SelectMany(PartsOf).Where(unshown.Remove))
            {
                open.Enqueue(reached);
            }
        }

        string names = string.Join('\n', unshown.Select(type => type.FullName));
        Assert.True(unshown.Count == 0, $"Make these internal, or name them in docs/reference/api/index.md:\n{names}");
    }

    [Fact]
    public void Start_page_of_the_API_reference_must_name_only_public_types()
    {
        string[] named = [.. Manual.Text("docs/reference/api/index.md").Split("<xref:").Skip(1).Select(link => link.Split('>')[0])];

        Assert.NotEmpty(named);
        Assert.Empty(named.Select(Uri.UnescapeDataString).Except(Exported.Select(type => type.FullName)));
    }

    /// <summary>The types in its signatures, its bases, its nested types, and the types that a value of it may have.</summary>
    private static IEnumerable<Type> ReachedFrom(Type type)
    {
        MethodBase[] methods = [.. type.GetMembers(Declared).OfType<MethodBase>().Where(m => m.IsPublic || m.IsFamily)];
        return
        [
            .. methods.SelectMany(method => method.GetParameters()).Select(parameter => parameter.ParameterType),
            .. methods.OfType<MethodInfo>().Select(method => method.ReturnType),
            .. type.GetInterfaces(),
            .. type.GetNestedTypes(),
            .. Exported.Where(other => other.IsAssignableTo(type)),
            type.BaseType ?? type,
        ];
    }

    private static IEnumerable<Type> PartsOf(Type type) => type switch
    {
        { HasElementType: true } => PartsOf(type.GetElementType()!),
        { IsGenericType: true } => type.GenericTypeArguments.SelectMany(PartsOf).Append(type.GetGenericTypeDefinition()),
        _ => [type],
    };
}
