using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.InteropServices;
using RaftActors.Features.Comparison;
using RaftActors.Features.Machines;
using RaftActors.Hashing;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Builds the report and the checkpoint for a state hash. Their bases say what the hash can be compared with. A basis depends on how the
/// state is hashed, not on the binaries, because builds for other platforms and before and after a deployment must reach the same state.
/// </summary>
internal static class HashReports
{
    /// <summary>Raise it when a release hashes the same state differently: its values, tables, store or outcomes.</summary>
    private const int Format = 1;

    /// <summary>Raise it when a release identifies handlers differently. Equal ones would otherwise be blamed for other outcomes.</summary>
    private const int SourceFormat = 2;

    private static readonly TimeSpan Costly = TimeSpan.FromMilliseconds(500);
    private static readonly ConcurrentDictionary<Type, ulong> Codes = new();
    private static readonly ConcurrentDictionary<Type, ulong> Sources = new();

    /// <summary>Captures what belongs to the applied index. The returned function adds the hash and its cost, on any thread.</summary>
    public static Func<ulong, TimeSpan, HashReport> Begin(IStateMachine machine, AppliedState state, LogIndex index, DigestLayout layout)
    {
        ITypedMachine? typed = machine as ITypedMachine;
        Type type = typed?.TypeInUse ?? machine.GetType();
        MethodInfo? own = typed is null ? StateDigest.StateHashOf(type, typeof(IStateMachine)) : typed.OwnHash;
        ulong basis = own is not null ? Hash($"own {HashFunction.Of(type, own) ?? Codes.GetOrAdd(type, BinariesOf)}")
            : typed!.Store is not null ? Hash($"store")
            : typed.CanDigest ? Hash($"state {(typed.Finalized.HasFinalizedState ? 0 : HashOf(typed.Finalized.Schema))}")
            : Hash($"outcomes {SourceFormat} {typed.Outcomes.Results.Basis}");

        // A learner of another class is an application of its own, even if its state has the same type.
        uint name = (uint)Hash($"{type.Name}"), shared = (uint)Hash($"{basis} {name} {state.Options.HistoryRevision}");

        // An entry that was applied here may be skipped later, and is then rightly left out of the replay.
        ulong skips = Hash($"{string.Join(' ', state.Rules.Value.Skipped.Select(entry => entry.Value).Order())}");
        Witness[] outcomes = typed?.Outcomes is { } sums ? [sums.LabeledResults, sums.Results, sums.Rejections] : [];
        ulong code = CodeOf(machine, state);
        bool isOfOutcomes = typed is { CanDigest: false };
        ulong source = isOfOutcomes ? SourceOf(machine, state) : 0;
        BuildSchema? schema = typed is { CanDigest: true, OwnHash: null, Store: null } ? typed.Finalized.Schema : null;
        string sqlite = typed?.Store?.Machine is IStateInSqlite on ? $"{on.SqliteVersion} {on.PreviousSqlite}".TrimEnd() : string.Empty;
        return (hash, cost) =>
        {
            // The layout depends on the data too, so it must not keep the same code from being compared.
            ulong laidOut = schema is null ? 0 : layout.Under(schema);
            Witness[] ofState = [new(basis + skips + code, hash), new(basis + skips + laidOut, hash)];

            // A hash of outcomes adds only the tables to the numbers, so the labels come first.
            Witness[] first = isOfOutcomes ? [new(basis + skips + outcomes[0].Basis, hash + outcomes[0].Hash)] : [];
            return new HashReport(index, hash, shared, cost)
            {
                Class = name,
                Code = code,
                Source = source,
                Layout = laidOut,
                SqliteVersions = sqlite,
                IsOfOutcomes = isOfOutcomes,
                Checkpoint = new([.. first, .. ofState, .. outcomes], code, RuntimeInformation.FrameworkDescription)
                {
                    IsCostly = cost >= Costly,
                },
            };
        };
    }

    public static ulong CodeOf(IStateMachine machine, AppliedState state) =>
        Hash($"{Codes.GetOrAdd((machine as ITypedMachine)?.TypeInUse ?? machine.GetType(), BinariesOf)} {state.Traits.Version}");

    public static ulong SourceOf(IStateMachine machine, AppliedState state) =>
        Hash($"{Sources.GetOrAdd((machine as ITypedMachine)?.TypeInUse ?? machine.GetType(), SourceOf)} {state.Traits.Version}");

    private static ulong HashOf(BuildSchema schema) => Fnv.Hash(schema.Bytes.AsSpan());

    // The program may inject logic from an assembly that the class does not refer to.
    private static IEnumerable<Assembly> ProgramOf(Type machine) =>
        ApplicationTypes.AssembliesOf(machine).Union(Assembly.GetEntryAssembly() is { } entry ? ApplicationTypes.ReachedFrom(entry) : []);

    private static ulong BinariesOf(Type machine)
    {
        Assembly[] own = [.. ProgramOf(machine).Union([typeof(HashReports).Assembly])];
        IEnumerable<string> parts = own.Select(static assembly => $"{assembly.ManifestModule.ModuleVersionId}")
            .Concat(own.SelectMany(static assembly => assembly.GetReferencedAssemblies()).Select(static name => name.FullName));
        return Hash($"{machine} {RuntimeInformation.FrameworkDescription} {string.Join(' ', parts.Order(StringComparer.Ordinal))}");
    }

    private static ulong SourceOf(Type machine)
    {
        IEnumerable<string> libraries = ApplicationTypes.AssembliesOf(machine).Select(static assembly => assembly.FullName!);
        string versions = string.Join(' ', libraries.Distinct().Order(StringComparer.Ordinal));
        return Hash($"{machine} {Environment.Version.Major} {versions} {HashFunction.OfHandlers(machine) ?? BinariesOf(machine)}");
    }

    private static ulong Hash(FormattableString text) => SplitMix64.Mix(Fnv.Hash(FormattableString.Invariant(text)) + Format);
}
