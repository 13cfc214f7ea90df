using System.Collections.Concurrent;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>What the declarations of a stream's types show before it starts.</summary>
internal sealed class DeclarationCheck(AkkaFormat akka, LegacyFallback fallback, IValueRules rules)
{
    // Listing subtypes searches the assemblies, and a catalog starts many streams of one type.
    private static readonly ConcurrentDictionary<Type, string[]> SkippedBelow = new();

    /// <summary>Refuses a type that cannot be stored, unless a program of release 0.2.0 could use it. Those get one warning.</summary>
    /// <param name="contracts">The types, which are checked with their subtypes.</param>
    /// <param name="mayBeOld">False if the program uses API that release 0.2.0 did not have.</param>
    /// <exception cref="RaftSerializationException">One of the types cannot be stored.</exception>
    public void Run(IEnumerable<Type> contracts, bool mayBeOld)
    {
        List<string> findings = [];
        foreach (Type contract in contracts)
        {
            ApplicationTypes.AddRoot(contract);
            foreach (Type type in ApplicationTypes.SubtypesOf(contract).Prepend(contract).Where(t => !akka.IsBound(t)))
            {
                bool isLenient = mayBeOld && rules.MayBeOld(type);
                findings.AddRange(Skipped(type, isLenient));
                if (ShapeAnalysis.FirstRefusal(type) is (string path, RefusedShape refused))
                {
                    // An old program may declare a subtype that it never sends.
                    findings.Add(isLenient && (fallback.Carries(type) || type != contract)
                        ? fallback.FindingFor(type) ?? $"A value in {path} will be refused: {refused.Reason}"
                        : throw RaftSerializationException.CannotStore(path, refused.Reason));
                }
            }
        }

        rules.Warn(findings);
    }

    private static string[] Skipped(Type type, bool isLenient)
    {
        foreach ((string path, Shape shape) in isLenient ? [] : ShapeAnalysis.Reachable(type))
        {
            if ((shape as ObjectShape)?.Skipped.FirstOrDefault(m => !UnmarkedMembers.IsPlumbing(m.Field.FieldType)) is { } member)
            {
                string reason = ShapeAnalysis.FirstRefusal(member.Field.FieldType)?.Shape.Reason ?? "it is not plain data.";
                throw RaftSerializationException.CannotStore($"{path}.{member.Name}", reason);
            }
        }

        return SkippedBelow.GetOrAdd(type, static type =>
            [.. ShapeAnalysis.Reachable(type, withSubtypes: true).SelectMany(r => (r.Shape as ObjectShape)?.Findings ?? [])]);
    }
}
