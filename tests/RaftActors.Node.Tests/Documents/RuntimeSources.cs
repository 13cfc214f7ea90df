using System.Text.RegularExpressions;
using Mono.Cecil;
using RaftActors.Tests.Shared;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The top-level types of the runtime, each with its folder and the others that it uses.</summary>
internal static partial class RuntimeSources
{
    public static string Root { get; } = Path.Combine(Repository.Root, "src", "RaftActors");

    public static IReadOnlyList<SourceType> Types { get; } = Read();

    /// <summary>The folders below a project that hold code, with forward slashes.</summary>
    public static IEnumerable<string> FoldersOf(string project) => FilesOf(project).Select(file => FolderOf(project, file)).Distinct();

    private static IEnumerable<string> FilesOf(string project) => Directory.GetFiles(project, "*.cs", SearchOption.AllDirectories)
        .Where(file => FolderOf(project, file).Split('/')[0] is not ("bin" or "obj"));

    private static string FolderOf(string project, string file) =>
        Path.GetRelativePath(project, Path.GetDirectoryName(file)!).Replace('\\', '/');

    private static List<SourceType> Read()
    {
        using ModuleDefinition module = ModuleDefinition.ReadModule(typeof(RaftStream).Assembly.Location);
        ILookup<string, TypeDefinition> compiled = module.Types.ToLookup(NameOf);

        // The compiler copies constants, so only the source shows who uses one.
        ILookup<string, string> constants = module.Types.Where(type => type.Fields.Any(field => field.IsLiteral))
            .SelectMany(type => type.Fields.Where(field => field.IsLiteral), (type, field) => (Type: type, Field: field.Name))
            .ToLookup(constant => $"{constant.Type.Name}.{constant.Field}", constant => NameOf(constant.Type));

        return
        [
            .. from file in FilesOf(Root)
               let code = Comments().Replace(File.ReadAllText(file), string.Empty)
               let space = Namespace().Match(code).Groups["name"].Value
               let copied = Accesses().Matches(code).SelectMany(access => constants[access.Groups["name"].Value])
               from Match declaration in Declarations().Matches(code)
               let name = $"{space}.{declaration.Groups["name"].Value}"
               let used = compiled[name].SelectMany(UsedBy).SelectMany(PartsOf).Select(NameOf)
               select new SourceType(name, file, FolderOf(Root, file), compiled[name].First().IsPublic, [.. used.Union(copied)]),
        ];
    }

    private static string NameOf(TypeReference type) => type.IsNested ? NameOf(type.DeclaringType) : type.FullName.Split('`')[0];

    private static IEnumerable<TypeReference?> UsedBy(TypeDefinition type) =>
    [
        type.BaseType,
        .. type.Interfaces.Select(implemented => implemented.InterfaceType),
        .. type.CustomAttributes.Select(attribute => attribute.AttributeType),
        .. type.Fields.SelectMany(MentionedIn),
        .. type.Methods.SelectMany(MentionedIn),
        .. type.Methods.SelectMany(method => method.Body?.Instructions ?? []).SelectMany(instruction => MentionedIn(instruction.Operand)),
        .. type.NestedTypes.SelectMany(UsedBy),
    ];

    private static IEnumerable<TypeReference?> MentionedIn(object? operand) => operand switch
    {
        TypeReference type => [type],
        FieldReference field => [field.DeclaringType, field.FieldType],
        GenericInstanceMethod method => [.. method.GenericArguments, .. MentionedIn(method.ElementMethod)],
        MethodReference method => [method.DeclaringType, method.ReturnType, .. method.Parameters.Select(each => each.ParameterType)],
        _ => [],
    };

    private static IEnumerable<TypeReference> PartsOf(TypeReference? type) => type switch
    {
        null or GenericParameter => [],
        GenericInstanceType generic => [generic.ElementType, .. generic.GenericArguments.SelectMany(PartsOf)],
        TypeSpecification other => PartsOf(other.ElementType),
        _ => [type],
    };

    [GeneratedRegex(@"^\s*//.*$", RegexOptions.Multiline)]
    private static partial Regex Comments();

    [GeneratedRegex(@"^namespace (?<name>[\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(
        @"^(public|internal) (\w+ )*?(class|struct|interface|enum|record( class| struct)?) (?<name>\w+)",
        RegexOptions.Multiline)]
    private static partial Regex Declarations();

    [GeneratedRegex(@"\b(?=(?<name>\w+\.\w+))")]
    private static partial Regex Accesses();

    internal sealed record SourceType(string Name, string File, string Folder, bool IsPublic, string[] Uses);
}
