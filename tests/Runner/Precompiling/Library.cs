using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using RaftActors.Tests.Shared.Builds;

namespace RaftActors.Runner.Precompiling;

/// <summary>One copy of a library in a <c>bin</c> folder. Once it is precompiled, its original is beside it as <c>.dll.il</c>.</summary>
internal sealed class Library(string file)
{
    public string Location => file;

    public string Name => Path.GetFileNameWithoutExtension(file);

    public string Folder => Path.GetDirectoryName(file)!;

    /// <summary>That of the original.</summary>
    public string Hash { get; } = BuildCache.HashOfFile(file);

    /// <summary>Puts the original back first, if an earlier run has precompiled the library and no build has followed.</summary>
    public static Library Restore(string file)
    {
        if (File.Exists($"{file}.il") && IsPrecompiled(file))
        {
            File.Move($"{file}.il", file, overwrite: true);
        }

        return new Library(file);
    }

    /// <summary>The hashes of our own libraries that it refers to, directly or not. The compiler may inline their code.</summary>
    /// <remarks>Those of others need none: a change of their code changes their version, which this library's file contains.</remarks>
    public IEnumerable<string> HashesOfOurReferences()
    {
        Dictionary<string, Library> found = [];
        for (Queue<Library> queue = new([this]); queue.TryDequeue(out Library? library);)
        {
            foreach (string name in library.References().Where(name => IsOurName(name) && !found.ContainsKey(name)))
            {
                if (Path.Combine(Folder, $"{name}.dll") is var reference && File.Exists(reference))
                {
                    found[name] = new Library(reference);
                    queue.Enqueue(found[name]);
                }
            }
        }

        return found.Values.Select(library => library.Hash).Order(StringComparer.Ordinal);
    }

    /// <summary>Puts the precompiled file in its place, in an order that leaves a complete library after a kill.</summary>
    public void ReplaceWith(string precompiled)
    {
        // The tests under Wine need the original.
        File.Copy(file, $"{file}.il", overwrite: true);
        File.Copy(precompiled, $"{file}.new", overwrite: true);
        File.Move($"{file}.new", file, overwrite: true);
    }

    private static bool IsPrecompiled(string file)
    {
        using PEReader image = new(File.OpenRead(file));
        return image.PEHeaders.CorHeader?.ManagedNativeHeaderDirectory.Size > 0;
    }

    private static bool IsOurName(string name) =>
        name.StartsWith("RaftActors", StringComparison.Ordinal) || name.StartsWith("KvServer", StringComparison.Ordinal);

    private string[] References()
    {
        using PEReader image = new(File.OpenRead(file));
        MetadataReader metadata = image.GetMetadataReader();
        return [.. metadata.AssemblyReferences.Select(reference => metadata.GetString(metadata.GetAssemblyReference(reference).Name))];
    }
}
