using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Security.Cryptography;
using RaftActors.Hashing;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>Identifies the texts that a program can return: its literals, its resources, and the names of its types and enums.</summary>
internal static class Wording
{
    public static ulong Of(IEnumerable<Assembly> program) => program.Where(static assembly => !assembly.IsDynamic)
        .SelectMany(static assembly => LiteralsOf(assembly).Concat(NamesIn(assembly)).Concat(ResourcesOf(assembly)))
        .Aggregate(0UL, static (sum, text) => sum + SplitMix64.Mix(Fnv.Hash(text)));

    private static unsafe IEnumerable<string> LiteralsOf(Assembly assembly) =>
        assembly.TryGetRawMetadata(out byte* start, out int length) ? LiteralsOf(new MetadataReader(start, length)) : [];

    private static IEnumerable<string> LiteralsOf(MetadataReader metadata)
    {
        for (UserStringHandle at = metadata.GetNextHandle(default(UserStringHandle)); !at.IsNil; at = metadata.GetNextHandle(at))
        {
            yield return metadata.GetUserString(at);
        }
    }

    private static IEnumerable<string> NamesIn(Assembly assembly) =>
        from type in ApplicationTypes.TypesIn(assembly)
        where !type.Name.StartsWith('<')
        let values = type.IsEnum ? type.GetFields() : []
        select string.Join(' ', values.Select(value => $"{value.Name} {string.Join(' ', value.CustomAttributes)}").Prepend(type.Name));

    private static IEnumerable<string> ResourcesOf(Assembly assembly) => assembly.GetManifestResourceNames().Select(name =>
    {
        using Stream file = assembly.GetManifestResourceStream(name) ?? Stream.Null;
        return Convert.ToHexString(SHA256.HashData(file));
    });
}
