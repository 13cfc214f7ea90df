using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;

[assembly: InternalsVisibleTo(RaftActors.Tests.Shared.OtherPlatform.AssemblyName)]

namespace RaftActors.Tests.Shared;

/// <summary>A class as it is when the same source is published for other platforms: equal names and code, and other module IDs.</summary>
internal static class OtherPlatform
{
    public const string AssemblyName = "Published";

    private static readonly ConcurrentDictionary<(Type, string), Lazy<Type>> Published = new();

    /// <summary>An empty subclass with the same name and constructor, in an assembly of that platform's own.</summary>
    public static Type Publish(Type source, string platform) => Published.GetOrAdd((source, platform), _ => new(() => Emit(source))).Value;

    private static Type Emit(Type source)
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
        image.Position = 0;
        return new Beside(source.Assembly).LoadFromStream(image).GetType(source.Name, throwOnError: true)!;
    }

    private sealed class Beside(Assembly source) : AssemblyLoadContext(AssemblyName)
    {
        protected override Assembly Load(AssemblyName assemblyName) => GetLoadContext(source)!.LoadFromAssemblyName(assemblyName);
    }
}
