using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Security.Cryptography;
using RaftActors.Hashing;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>Identifies the texts that a program can return: its literals, its resources, and the names of its types and enums.</summary>
/// <remarks>It reads metadata. Loading the types of a program and of all its libraries would stop the stream for seconds.</remarks>
internal static class Wording
{
    public static ulong Of(IEnumerable<Assembly> program) => program.Where(static assembly => !assembly.IsDynamic)
        .SelectMany(static assembly => TextsIn(assembly).Concat(ResourcesOf(assembly)))
        .Aggregate(0UL, static (sum, text) => sum + SplitMix64.Mix(Fnv.Hash(text)));

    private static unsafe IEnumerable<string> TextsIn(Assembly assembly) =>
        assembly.TryGetRawMetadata(out byte* start, out int length) && new MetadataReader(start, length) is var metadata
            ? LiteralsOf(metadata).Concat(NamesIn(metadata))
            : [];

    private static IEnumerable<string> LiteralsOf(MetadataReader metadata)
    {
        for (UserStringHandle at = metadata.GetNextHandle(default(UserStringHandle)); !at.IsNil; at = metadata.GetNextHandle(at))
        {
            yield return metadata.GetUserString(at);
        }
    }

    private static IEnumerable<string> NamesIn(MetadataReader metadata) =>
        from type in metadata.TypeDefinitions.Select(metadata.GetTypeDefinition)
        let name = metadata.GetString(type.Name)
        where !name.StartsWith('<')
        select IsEnum(metadata, type) ? $"{name} {string.Join(' ', MembersOf(metadata, type))}" : name;

    private static bool IsEnum(MetadataReader metadata, TypeDefinition type) => type.BaseType.Kind == HandleKind.TypeReference
        && metadata.StringComparer.Equals(metadata.GetTypeReference((TypeReferenceHandle)type.BaseType).Name, nameof(Enum));

    // The arguments of an attribute may give a member another text, as in JSON.
    private static IEnumerable<string> MembersOf(MetadataReader metadata, TypeDefinition type) =>
        from member in type.GetFields().Select(metadata.GetFieldDefinition)
        let arguments = member.GetCustomAttributes().SelectMany(one => metadata.GetBlobBytes(metadata.GetCustomAttribute(one).Value))
        select $"{metadata.GetString(member.Name)} {Convert.ToHexString([.. arguments])}";

    private static IEnumerable<string> ResourcesOf(Assembly assembly) => assembly.GetManifestResourceNames().Select(name =>
    {
        using Stream file = assembly.GetManifestResourceStream(name) ?? Stream.Null;
        return Convert.ToHexString(SHA256.HashData(file));
    });
}
