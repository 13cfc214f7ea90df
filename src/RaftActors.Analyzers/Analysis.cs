using RaftActors.Analyzers.Checks;
using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers;

/// <summary>One analysis of a compilation: walks the calls from each entry point, and reports what the checks find on the way.</summary>
internal static class Analysis
{
    private const int MaxPathLength = 8;

    public static IEnumerable<Diagnostic> Run(Compilation compilation, CancellationToken cancellation)
    {
        Hierarchy hierarchy = new(compilation, cancellation);
        List<EntryPoint> entries = [.. EntryPoint.In(hierarchy)];
        if (entries.Count == 0)
        {
            return [];
        }

        CallGraph graph = new(compilation, hierarchy, entries, cancellation);
        Owners owners = new(graph, entries);
        Effects effects = new(graph, owners);
        Reporting reporting = new(graph);
        List<Visit> visits = Walk(graph, entries, reporting);

        KnownApis apis = new(graph);
        EfContexts contexts = new(graph);
        MutableStatics statics = new(graph, owners);
        HashOrder order = new(
            graph, owners, reporting, [.. visits.Where(visit => visit.Rules.HasFlag(Rule.HashOrder)).Select(visit => visit.Routine)]);
        List<Diagnostic> diagnostics = [];
        HashSet<(Rule, SyntaxTree, int)> lines = [];
        foreach (Visit visit in visits)
        {
            cancellation.ThrowIfCancellationRequested();
            Routine routine = visit.Routine;
            IEnumerable<Finding> findings = routine.Operations
                .Where(operation => !Sinks.IsSink(operation))
                .Select(operation => EfContexts.Check(operation) ?? apis.Check(operation, routine) ?? CultureUse.Check(operation)
                    ?? Conversions.Check(operation) ?? statics.Check(operation, routine))
                .OfType<Finding>()
                .Where(finding => visit.Rules.HasFlag(finding.Rule) && !contexts.IsHarmless(finding))
                .Where(finding => finding.Rule is Rule.IO or Rule.Tasks || !reporting.IsOnlyReported(finding.At))
                .Concat(visit.Rules.HasFlag(Rule.HashOrder) ? order.Check(routine) : [])
                .Concat(visit.Rules.HasFlag(Rule.LateRejection) ? LateRejections.Check(routine, graph, owners, effects) : []);
            foreach (Finding finding in findings)
            {
                // One warning of a kind for each line, with the shortest path.
                if (lines.Add((finding.Rule, finding.At.Syntax.SyntaxTree, finding.At.Line())))
                {
                    Location location = finding.At.Syntax.GetLocation();
                    diagnostics.Add(Diagnostic.Create(Descriptors.All[finding.Rule], location, finding.What, PathTo(visit)));
                }
            }
        }

        diagnostics.AddRange(new StoredViews(graph, hierarchy, entries).Check()
            .Select(finding => Diagnostic.Create(Descriptors.All[finding.Rule], finding.At.Syntax.GetLocation(), finding.What)));
        return diagnostics;
    }

    // Breadth first. A routine is visited once for each set of rules, of which there are only a few.
    private static List<Visit> Walk(CallGraph graph, List<EntryPoint> entries, Reporting reporting)
    {
        List<Visit> visits = [];
        HashSet<(Routine, Rule)> seen = [];
        foreach (EntryPoint entry in entries)
        {
            Add(graph.RoutineOf(entry.Method), entry.Rules, null, entry.Name);
        }

        for (int next = 0; next < visits.Count; next++)
        {
            Visit visit = visits[next];
            foreach (Call call in visit.Routine.Calls.Where(call => !reporting.IsOnlyReported(call)))
            {
                // An asynchronous method is reported where it is called, and not again for each of its awaits.
                bool isReported = call.Site is IInvocationOperation invocation && KnownApis.IsAsynchronous(invocation.TargetMethod);
                Add(call.Target, isReported ? visit.Rules & ~Rule.Tasks : visit.Rules, visit, visit.Entry);
            }
        }

        return visits;

        void Add(Routine routine, Rule rules, Visit? from, string entry)
        {
            if (seen.Add((routine, rules)))
            {
                visits.Add(new Visit(routine, rules, from, entry));
            }
        }
    }

    private static string PathTo(Visit visit)
    {
        List<string> names = [];
        for (; visit.From is not null && names.Count < MaxPathLength; visit = visit.From)
        {
            if (visit.Routine.Kind != RoutineKind.Junction)
            {
                names.Insert(0, visit.Routine.Name);
            }
        }

        return string.Join(" -> ", visit.From is null ? [visit.Entry, .. names] : (string[])[visit.Entry, "...", .. names]);
    }

    private sealed class Visit(Routine routine, Rule rules, Visit? from, string entry)
    {
        public Routine Routine => routine;

        public Rule Rules => rules;

        public Visit? From => from;

        public string Entry => entry;
    }
}
