using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using RaftActors.Features.Comparison;
using RaftActors.Features.Machines;
using RaftActors.Hashing;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Says what a hash can be compared with. That depends on how the state is hashed, and not on the binaries: builds for other platforms,
/// and the builds before and after a deployment, have to reach the same state.
/// </summary>
internal static class HashReports
{
    /// <summary>Raise it when a release hashes the same state differently: its values, tables, store or outcomes.</summary>
    private const int Format = 1;

    private static readonly TimeSpan Costly = TimeSpan.FromMilliseconds(500);
    private static readonly ConcurrentDictionary<Type, ulong> Codes = new();
    private static readonly ConcurrentDictionary<Type, ulong> Sources = new();

    /// <summary>Takes all that belongs to the applied index. The result adds the hash, its layout and its cost, on any thread.</summary>
    public static Func<ulong, TimeSpan, HashReport> Begin(IStateMachine machine, AppliedState state, LogIndex index, DigestLayout layout)
    {
        ITypedMachine? typed = machine as ITypedMachine;
        Type type = typed?.TypeInUse ?? machine.GetType();
        MethodInfo? own = typed is null ? StateDigest.StateHashOf(type, typeof(IStateMachine)) : typed.OwnHash;
        ulong basis = own is not null ? Hash($"own {HashFunction.Of(type, own)}")
            : typed!.Store is not null ? Hash($"store")
            : typed.CanDigest ? Hash($"state {(typed.Finalized.HasFinalizedState ? 0 : Fnv.Hash(typed.Finalized.Schema.Bytes.AsSpan()))}")
            : Hash($"outcomes {typed.Outcomes.Results.Basis}");

        // A learner of another class is an application of its own, even if its state has the same type.
        uint name = (uint)Hash($"{type.Name}"), shared = (uint)Hash($"{basis} {name} {state.Options.HistoryRevision}");

        // An entry that was applied here may be skipped later, and is then rightly left out of the replay.
        ulong skips = Hash($"{string.Join(' ', state.Rules.Value.Skipped.Select(entry => entry.Value).Order())}");
        Witness[] outcomes = typed is null ? [] : [typed.Outcomes.LabeledResults, typed.Outcomes.Results, typed.Outcomes.Rejections];
        ulong code = CodeOf(machine, state);
        bool isOfOutcomes = typed is { CanDigest: false };
        ulong source = isOfOutcomes ? Hash($"{Sources.GetOrAdd(type, SourceOf)} {state.Traits.Version}") : 0;
        BuildSchema? schema = typed is { CanDigest: true, OwnHash: null, Store: null } ? typed.Finalized.Schema : null;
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

    private static ulong BinariesOf(Type machine)
    {
        // The program may inject logic from an assembly that the class does not refer to.
        IEnumerable<Assembly> program = Assembly.GetEntryAssembly() is { } entry ? ApplicationTypes.ReachedFrom(entry) : [];
        Assembly[] own = [.. ApplicationTypes.AssembliesOf(machine).Concat(program).Append(typeof(HashReports).Assembly).Distinct()];
        IEnumerable<string> parts = own.Select(static assembly => $"{assembly.ManifestModule.ModuleVersionId}")
            .Concat(own.SelectMany(static assembly => assembly.GetReferencedAssemblies()).Select(static name => name.FullName));
        return Hash($"{machine} {RuntimeInformation.FrameworkDescription} {string.Join(' ', parts.Order(StringComparer.Ordinal))}");
    }

    private static ulong SourceOf(Type machine)
    {
        IEnumerable<string> libraries = ApplicationTypes.AssembliesOf(machine).Select(static assembly => assembly.FullName!);
        string versions = string.Join(' ', libraries.Distinct().Order(StringComparer.Ordinal));
        return Hash($"{machine} {Environment.Version.Major} {versions} {HashFunction.OfHandlers(machine)}");
    }

    private static ulong Hash(FormattableString text) =>
        SplitMix64.Mix(Fnv.Hash(Encoding.UTF8.GetBytes(FormattableString.Invariant(text))) + Format);
}
