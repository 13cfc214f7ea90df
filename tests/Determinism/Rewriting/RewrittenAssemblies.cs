using System.Text.RegularExpressions;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftActors.Determinism.Rewriting;

/// <summary>The files that the sandbox loads. Each is rewritten at its first use, and kept in a folder beside the program.</summary>
internal sealed partial class RewrittenAssemblies
{
    private readonly string _cache = Path.Combine(AppContext.BaseDirectory, "simulated");
    private readonly DefaultAssemblyResolver _resolver = new();
    private readonly Dictionary<string, string> _originals = new(StringComparer.OrdinalIgnoreCase);

    public RewrittenAssemblies()
    {
        foreach (string path in ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator))
        {
            _originals[Path.GetFileNameWithoutExtension(path)] = path;
        }

        _originals.Values.Select(Path.GetDirectoryName).OfType<string>().Distinct().ToList().ForEach(_resolver.AddSearchDirectory);
    }

    /// <summary>Null if the program has no such assembly.</summary>
    public string? PathOf(string name)
    {
        if (!_originals.TryGetValue(name, out string? original) || Unchanged().IsMatch(name))
        {
            return original;
        }

        lock (_originals)
        {
            using ModuleDefinition module = ModuleDefinition.ReadModule(original, new ReaderParameters
            {
                AssemblyResolver = _resolver,
                SymbolReaderProvider = new DefaultSymbolReaderProvider(throwIfNoSymbol: false),
                ThrowIfSymbolsAreNotMatching = false,
            });
            string version = $"{module.Mvid:N}"[..12] + $"{typeof(Sandbox).Module.ModuleVersionId:N}"[..12];
            string path = Path.Combine(_cache, Path.GetFileNameWithoutExtension(original), version, Path.GetFileName(original));
            if (!Directory.Exists(Path.GetDirectoryName(path)))
            {
                Write(module, new FileInfo(path));
            }

            return File.Exists(path) ? path : original;
        }
    }

    // Libraries that only compute keep their precompiled code. Dapper names each method in its static cache by a new GUID, which must
    // not come from the seed: a later run would draw fewer numbers.
    [GeneratedRegex("""
        ^( System(?!\.(Collections\.(Concurrent|Immutable) | Threading\.(Channels|Tasks\.Parallel) | IO\.Pipelines
                      | CommandLine | Linq\.Async | Diagnostics\.DiagnosticSource))
         | netstandard | mscorlib | Microsoft\.Win32 | Mono\.Cecil | RaftActors\.Determinism$
         | Newtonsoft | Google\.Protobuf | ZstdSharp | K4os | SQLitePCLRaw | LanguageExt | linq2db | Dapper )
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Unchanged();

    // The folder appears whole, since other processes may do the same. It is empty if there is nothing to change.
    private static void Write(ModuleDefinition module, FileInfo file)
    {
        DirectoryInfo folder = file.Directory!;
        DirectoryInfo unfinished = Directory.CreateDirectory($"{folder.FullName}.{Environment.ProcessId}");
        if (new CallRewriter(module).Rewrite())
        {
            // Drops the ReadyToRun code.
            (module.Attributes, module.Architecture) = (ModuleAttributes.ILOnly, TargetArchitecture.I386);
            module.Write(Path.Combine(unfinished.FullName, file.Name), new WriterParameters { WriteSymbols = module.HasSymbols });
        }

        try
        {
            Directory.Move(unfinished.FullName, folder.FullName);
        }
        catch (IOException) when (Directory.Exists(folder.FullName))
        {
            unfinished.Delete(recursive: true);
            return;
        }

        foreach (DirectoryInfo outdated in folder.Parent!.GetDirectories().Where(other => other.Name.Split('.')[0] != folder.Name))
        {
            outdated.Delete(recursive: true);
        }
    }
}
