using System.ComponentModel;
using System.Reflection;
using System.Text.RegularExpressions;
using RaftActors.Hosting;
using RaftActors.Journal;
using RaftActors.Protocol;
using RaftActors.TestKit;
using RaftActors.Transport;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>What code completion offers to users. Types that are public only for Akka or for our other assemblies are hidden.</summary>
[Trait("Tier", "Quick")]
public sealed class VisibleTypesSpec
{
    private const string List = "tests/RaftActors.Node.Tests/Documents/VisibleTypes.txt";

    private static readonly Type[] OneOfEachPackage =
    [
        typeof(RaftStream), typeof(RaftCore), typeof(RaftNodeOptions), typeof(RaftJournal), typeof(RaftTransport), typeof(LocalCluster),
        typeof(Dcf.Dcf), typeof(Coordination.RaftLocks), typeof(FormerNameAttribute), typeof(Sqlite.SqliteStateMachine),
        typeof(Persistence.RaftPersistence), typeof(EntityFrameworkCore.RaftDatabase), typeof(Clustering.RaftClusterExtensions),
        typeof(EntityFrameworkCore.RaftDatabaseExtensions),
    ];

    [Fact]
    public void Every_public_type_must_be_listed_or_hidden()
    {
        string[] listed = Manual.Text(List).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        string[] visible =
        [
            .. from type in OneOfEachPackage.SelectMany(type => type.Assembly.GetExportedTypes())
               where !type.IsNested && type.GetCustomAttribute<EditorBrowsableAttribute>(false)?.State != EditorBrowsableState.Never
               select type.FullName!,
        ];

        string[] unlisted = [.. visible.Except(listed)];
        Assert.True(
            unlisted.Length == 0,
            $"Add these to {List} if applications use them, or mark them EditorBrowsableState.Never:\n{string.Join('\n', unlisted)}");
        Assert.Empty(listed.Except(visible));
    }

    [Fact]
    public void Types_that_an_application_passes_catches_or_matches_must_be_visible()
    {
        // The protocol's types are visible only so that tests can drop its messages.
        Type[] all =
        [
            .. OneOfEachPackage.SelectMany(type => type.Assembly.GetExportedTypes())
                .Where(type => type.Namespace is not ("RaftActors.Protocol" or "RaftActors.TestKit.Linearizability")),
        ];
        MethodBase[] offered =
        [
            .. all.Where(type => !IsHidden(type)).SelectMany(type => type.GetMembers()).Where(member => !IsHidden(member))
                .OfType<MethodBase>().Where(method => method is ConstructorInfo || !method.IsSpecialName),
        ];

        IEnumerable<Type> passed = offered.SelectMany(method => method.GetParameters()).SelectMany(each => PartsOf(each.ParameterType));
        IEnumerable<Type> caught = all.Where(type => type.IsSubclassOf(typeof(Exception)) && type.Namespace == nameof(RaftActors));
        Type[] answers = [typeof(StreamEvent), .. offered.OfType<MethodInfo>().SelectMany(method => PartsOf(method.ReturnType))];
        IEnumerable<Type> matched = all.Where(type => type.BaseType is { IsAbstract: true } kind && answers.Contains(kind));

        Assert.Empty(passed.Concat(caught).Concat(matched).Intersect(all).Where(IsHidden).Select(type => type.Name));

        static IEnumerable<Type> PartsOf(Type type) => type.GetElementType() is { } element
            ? PartsOf(element)
            : type.GenericTypeArguments.SelectMany(PartsOf).Append(type);

        static bool IsHidden(MemberInfo? member) => member is not null
            && (member.GetCustomAttribute<EditorBrowsableAttribute>(false)?.State == EditorBrowsableState.Never
                || IsHidden(member.DeclaringType));
    }

    [Fact]
    public void Programs_of_the_manual_must_name_only_visible_types()
    {
        IEnumerable<string> hidden =
            from type in OneOfEachPackage.SelectMany(type => type.Assembly.GetExportedTypes())
            where !type.IsNested && type.GetCustomAttribute<EditorBrowsableAttribute>(false)?.State == EditorBrowsableState.Never
            select type.Name.Split('`')[0];

        // After a dot it is a member of the same name, such as the method Propose.
        Regex named = new($@"(?<![\w.])({string.Join('|', hidden)})\b");
        Assert.Empty(
            from program in Manual.Blocks("csharp")
            from Match match in named.Matches(program.Block)
            select $"{program.File}: {match.Value}");
    }

    [Fact]
    public void Start_page_of_the_API_reference_must_name_only_visible_types()
    {
        string[] listed = Manual.Text(List).Split('\n');
        string page = Manual.Text("docs/reference/api/index.md");
        string[] named = [.. page.Split("<xref:").Skip(1).Select(link => link.Split('>')[0])];

        Assert.NotEmpty(named);
        Assert.All(named, type => Assert.Contains(Uri.UnescapeDataString(type), listed));
    }
}
