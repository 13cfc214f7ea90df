using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Deployments;

/// <summary>Says what commands and readers lack: once on each node, however many tenants it has. Thread-safe.</summary>
internal static class OmissionWarning
{
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<object, bool>> Written = [];

    /// <summary>An event was emitted whose version no finalization of this build will reach. Returns the warning.</summary>
    public static string WriteUnreachable(ActorSystem system, Type machine, int version, Type emitted)
    {
        string what = $"The event {TypeNames.Display(emitted)} requires version {RequiredVersions.OfType(emitted)}, "
            + $"but StateMachineVersion is {version} in {TypeNames.Display(machine)}, so no reader gets it.";
        if (Written.GetOrCreateValue(system).TryAdd(what, true))
        {
            DeferralLogLines.UnreachableEvent(Logging.GetLogger(system, typeof(RaftStreams)), what);
        }

        return what;
    }

    /// <summary>During a deployment.</summary>
    public static void Write(INode node, FinalizedCodec codec, FinalizedForm? form)
    {
        if (form is not { IsRecorded: true } || !Written.GetOrCreateValue(codec.System).TryAdd(form, true))
        {
            return;
        }

        BuildChanges changes = codec.ChangesSince(form);
        string members = Names(changes.Commands.Where(c => c is { What: TypeChange.Kind.AddedMember, IsDeclared: true }));
        string events = Names(changes.Events.Where(c => c.What < TypeChange.Kind.RemovedType));
        string[] omissions =
        [
            .. members.Length == 0 ? [] : (string[])[$"commands are applied without {members}"],
            .. events.Length == 0 ? [] : (string[])[
                $"readers lack {events} where a node of the previous build has led when the command was written, or serves the reader"],
        ];
        if (omissions.Length > 0)
        {
            DeferralLogLines.Omissions(node.Log, node.Link.Id, node.Link.Self, string.Join(", and ", omissions));
        }

        static string Names(IEnumerable<TypeChange> some) => string.Join(", ", some.Select(change => change.Subject));
    }
}
