using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using System.Security.Cryptography;
using System.Text;

[assembly: InternalsVisibleTo(RaftActors.Tests.Shared.OtherPlatform.AssemblyName)]

namespace RaftActors.Tests.Shared;

/// <summary>A class as it is when the same source is published for other platforms: equal names and code, and other module IDs.</summary>
internal static class OtherPlatform
{
    public const string AssemblyName = "Published";

    private static readonly ConcurrentDictionary<(Type, string), Lazy<Type>> Published = new();

    /// <summary>An empty subclass with the same name and constructor, in an assembly of that platform's own.</summary>
    public static Type Publish(Type source, string platform) =>
        Published.GetOrAdd((source, platform), _ => new(() => Emit(source, platform))).Value;

    private static Type Emit(Type source, string platform)
    {
        PersistedAssemblyBuilder assembly = new(new AssemblyName(AssemblyName), typeof(object).Assembly);
        TypeBuilder type = assembly.DefineDynamicModule(AssemblyName).DefineType(source.Name, TypeAttributes.Sealed, source);
        ConstructorInfo inherited = source.GetConstructors().Single();
        Type[] parameters = [.. inherited.GetParameters().Select(parameter => parameter.ParameterType)];
        ILGenerator code = type.DefineConstructor(MethodAttributes.Public, CallingConventions.HasThis, parameters).GetILGenerator();
        for (short argument = 0; argument <= parameters.Length; argument++)
        {
            code.Emit(OpCodes.Ldarg, argument);
        }

        code.Emit(OpCodes.Call, inherited);
        code.Emit(OpCodes.Ret);
        type.CreateType();
        using MemoryStream image = new();
        assembly.Save(image);

        // The module ID is random, and members send it to each other. A seed must repeat that too.
        byte[] bytes = image.GetBuffer();
        int at = bytes.AsSpan().IndexOf(type.Module.ModuleVersionId.ToByteArray());
        SHA256.HashData(Encoding.UTF8.GetBytes($"{source} {platform}"))[..16].CopyTo(bytes, at);
        image.Position = 0;
        return new Beside(source.Assembly).LoadFromStream(image).GetType(source.Name, throwOnError: true)!;
    }

    private sealed class Beside(Assembly source) : AssemblyLoadContext(AssemblyName)
    {
        protected override Assembly Load(AssemblyName assemblyName) => GetLoadContext(source)!.LoadFromAssemblyName(assemblyName);
    }
}
