using System.Collections.Immutable;
using Microsoft.CodeAnalysis.Diagnostics;

namespace RaftActors.Analyzers;

/// <summary>Warns about code in a state machine that can make its members diverge. docs/DETERMINISM.md describes the rules.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class DeterminismAnalyzer : DiagnosticAnalyzer
{
    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics { get; } = [Descriptors.Failure, .. Descriptors.All.Values];

    /// <inheritdoc/>
    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterCompilationStartAction(start =>
        {
            // Computed once, but reported file by file: editors do not show what is reported at the end of a compilation.
            object gate = new();
            ILookup<SyntaxTree?, Diagnostic>? found = null;
            start.RegisterSemanticModelAction(file =>
            {
                lock (gate)
                {
                    found ??= Analyze(file).ToLookup(diagnostic => diagnostic.Location.SourceTree);
                }

                foreach (Diagnostic diagnostic in found[file.SemanticModel.SyntaxTree])
                {
                    file.ReportDiagnostic(diagnostic);
                }
            });
        });
    }

    // The compiler would report an exception as AD0001, and that breaks a build which treats warnings as errors.
    private static IEnumerable<Diagnostic> Analyze(SemanticModelAnalysisContext file)
    {
        try
        {
            return Analysis.Run(file.SemanticModel.Compilation, file.CancellationToken);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            string cause = string.Join(" ", e.ToString().Split('\n').Take(4).Select(line => line.Trim()));
            return [Diagnostic.Create(Descriptors.Failure, Location.Create(file.SemanticModel.SyntaxTree, default), cause)];
        }
    }
}
