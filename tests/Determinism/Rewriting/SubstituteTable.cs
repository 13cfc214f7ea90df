using System.Reflection;
using Mono.Cecil;
using RaftActors.Determinism.Substitutes;

namespace RaftActors.Determinism.Rewriting;

/// <summary>Finds the substitute of a method, by the rules of <see cref="ReplacesAttribute"/>.</summary>
internal static class SubstituteTable
{
    private static readonly ModuleDefinition Own = ModuleDefinition.ReadModule(
        typeof(SubstituteTable).Assembly.Location, new ReaderParameters { InMemory = true });

    private static readonly Dictionary<string, MethodDefinition> BySignature = (
        from type in typeof(SubstituteTable).Assembly.GetExportedTypes()
        from replaced in type.GetCustomAttribute<ReplacesAttribute>()?.Names ?? []
        from method in MethodsOf(type).Where(method => method.IsPublic)
        let parameters = method.Parameters.Select(parameter => NameOf(parameter.ParameterType, 0))
        select ($"{replaced.Replace('+', '/')}::{method.Name}({string.Join(',', parameters)})", method)).ToDictionary();

    public static MethodDefinition? Find(MethodReference method) => BySignature.GetValueOrDefault(SignatureOf(method));

    public static MethodDefinition Get(Type type, string name) => MethodsOf(type).Single(method => method.Name == name);

    /// <summary>The declaring type, and the name and the parameters that a substitute would have.</summary>
    public static string SignatureOf(MethodReference method)
    {
        TypeReference owner = method.DeclaringType.GetElementType();
        int arity = (method.DeclaringType as GenericInstanceType)?.GenericArguments.Count ?? 0;
        IEnumerable<string> parameters = method.Parameters.Select(parameter => NameOf(parameter.ParameterType, arity));
        if (method.HasThis && method.Name != ".ctor")
        {
            parameters = parameters.Prepend(arity == 0 ? owner.Name : $"{owner.Name}<{string.Join(',', Enumerable.Range(0, arity))}>");
        }

        string name = method.Name switch
        {
            ".ctor" => $"New{owner.Name}",
            ['g' or 's', 'e', 't', '_', .. var property] => property,
            _ => method.Name,
        };
        return $"{owner.FullName}::{name}({string.Join(',', parameters)})";
    }

    private static IEnumerable<MethodDefinition> MethodsOf(Type type) => ((TypeDefinition)Own.LookupToken(type.MetadataToken)).Methods;

    private static string NameOf(TypeReference type, int ownersArity) => type switch
    {
        GenericParameter parameter => $"{parameter.Position + (parameter.Type == GenericParameterType.Method ? ownersArity : 0)}",
        GenericInstanceType generic => $"{generic.Name}<{string.Join(',', generic.GenericArguments.Select(a => NameOf(a, ownersArity)))}>",
        ByReferenceType reference => NameOf(reference.ElementType, ownersArity),
        _ => type.Name,
    };
}
