using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Remoting;
using RaftActors.Threads;

namespace RaftActors.Internal.Host;

/// <summary>What has to be arranged with the actor system before the first stream.</summary>
internal static class ExtensionSetup
{
    public static IPeerTransport MakeTransport(ExtendedActorSystem system, string className)
    {
        const string Key = "raft-actors.remoting.transport";
        Type type = FindType(className, Key);
        if (!typeof(IPeerTransport).IsAssignableFrom(type))
        {
            throw new RaftConfigurationException(Key, className, $"must implement {typeof(IPeerTransport)}");
        }

        return (IPeerTransport)Make(type, Key, className, [system]);
    }

    /// <inheritdoc cref="NodeEnvironment.Crashes"/>
    public static NodeCrashes? RecordCrashes(ActorSystem system, string? folder, ILoggingAdapter log)
    {
        if (string.IsNullOrEmpty(folder) || !OwnThread.IsAllowed(system))
        {
            return null;
        }

        NodeCrashes crashes =
            new(system.Scheduler, node => CrashFile.OpenIn(folder, node), e => CrashLogLines.NotRecorded(log, folder, e.FullMessage()));
        _ = system.WhenTerminated.ContinueWith(
            _ => crashes.Dispose(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return crashes;
    }

    public static StreamDefinition Define(ConfiguredStream stream, RaftSettings settings, ExtendedActorSystem system)
    {
        ImmutableArray<Member> configured = MemberSettings.Read(stream.Section, stream.Path, [.. settings.Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))]);
        (QuorumRule quorum, ImmutableArray<Member> members) = QuorumSettings.Read(stream.Section, stream.Path, configured);
        return DefineWithMajority(stream, settings, system) with { Members = members, Quorum = quorum };
    }

    private static StreamDefinition DefineWithMajority(ConfiguredStream stream, RaftSettings settings, ExtendedActorSystem system) => new()
    {
        Id = stream.Id,
        Name = stream.Name,
        NodeId = settings.NodeId,
        Members = [.. settings.Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))],
        StateMachine = StateMachineOf(stream, system),
        Settings = stream.Settings,
        Join = stream.Section.HasPath("join") ? new SettingsReader(stream.Section, stream.Path).Switch("join") : settings.Join,
    };

    private static Func<IStateMachine> StateMachineOf(ConfiguredStream stream, ExtendedActorSystem system)
    {
        string key = $"{stream.Path}.state-machine";
        Type type = FindType(stream.StateMachine, key);
        if (typeof(IStateMachineFactory).IsAssignableFrom(type))
        {
            IStateMachineFactory factory = (IStateMachineFactory)Make(type, key, stream.StateMachine, []);
            return () => factory.Create(stream.Id, system);
        }

        bool isTyped = TypedStateMachine.IsOne(type);
        if (!isTyped && !typeof(IStateMachine).IsAssignableFrom(type))
        {
            throw new RaftConfigurationException(key, stream.StateMachine, $"must implement {typeof(IStateMachine)}, {typeof(IStateMachine<,>)} or {typeof(IStateMachineFactory)}");
        }

        object[] arguments = type.GetConstructor([typeof(Config)]) is null ? [] : [stream.Section];
        if (arguments.Length == 0 && type.GetConstructor([]) is null)
        {
            throw new RaftConfigurationException(key, stream.StateMachine, "must have a public constructor that takes nothing or an Akka.Configuration.Config");
        }

        return isTyped
            ? TypedStreams.StateMachineOf(system, () => Activator.CreateInstance(type, arguments)!)
            : () => (IStateMachine)Activator.CreateInstance(type, arguments)!;
    }

    private static Type FindType(string name, string key) =>
        Type.GetType(name, throwOnError: false) ?? throw new RaftConfigurationException(key, name, "there is no such class; write \"Namespace.Type, Assembly\"");

    private static object Make(Type type, string key, string name, object[] arguments)
    {
        try
        {
            return Activator.CreateInstance(type, arguments)!;
        }
        catch (MissingMethodException e)
        {
            throw new RaftConfigurationException(key, name, $"has no public constructor with {arguments.Length} arguments", e);
        }
        catch (System.Reflection.TargetInvocationException e) when (e.InnerException is RaftConfigurationException inner)
        {
            throw inner;
        }
    }
}
