using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Internal.Client.Codecs;
using RaftActors.TestKit.Local;
using RaftActors.TestKit.Replay;

namespace RaftActors.TestKit;

/// <summary>Finds the mistakes that make the replicas of a typed state machine differ, or that break its next deployment.</summary>
public static class StateMachineCheck
{
    /// <summary>
    /// Applies commands to several instances of a state machine, through the serialization that a stream uses. After each command, one
    /// instance restarts from a snapshot and one installs that snapshot over an older state. Results, answers and states must all agree.
    /// For a state on disk, each instance has a temporary store: one reopens it, and one replaces it with a copy.
    /// At least one command of each type in the list must be accepted.
    /// </summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">What a command returns.</typeparam>
    /// <param name="stateMachine">Creates an empty state machine.</param>
    /// <param name="commands">The commands, in order. Some may be rejected.</param>
    /// <param name="queries">Asked after each command.</param>
    /// <param name="samples">
    /// A folder for this state machine's samples, relative to the calling source file; null for none. Every sample in it must still load
    /// and replay, and this build must be safe to deploy over every build whose types are recorded there. New files are written when the
    /// types or the state machine version have changed: add them to source control.
    /// </param>
    /// <param name="settings">Akka configuration, if the application binds serializers of its own.</param>
    /// <param name="callerFile">Supplied by the compiler.</param>
    /// <exception cref="StateMachineCheckException">A check has failed.</exception>
    public static Task RunStrictAsync<TCommand, TResult>(
        Func<IStateMachine<TCommand, TResult>> stateMachine,
        IEnumerable<TCommand> commands,
        IEnumerable<object>? queries = null,
        string? samples = null,
        Config? settings = null,
        [CallerFilePath] string callerFile = "")
        where TCommand : notnull => WithSubjectAsync(stateMachine, commands, queries, settings, subject =>
        {
            string? folder = samples is null ? null : StoredSample.Locate(samples, callerFile);
            CheckRun<TCommand, TResult> run = new(subject.Create, subject.Objects, subject.Queries);
            return run.RunAsync(subject.Commands, folder, isInSourceControl: !Path.IsPathRooted(samples));
        });

    /// <summary>
    /// Runs the state machine on three members of a <see cref="LocalCluster"/>, under crashes, partitions and snapshots. Timers fire, and
    /// some commands are made to throw, so that they are undone. Results, events, answers and states must match those of a single instance
    /// that applies each committed command once. A failure is shrunk, and names the seed that repeats it.
    /// </summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">What a command returns.</typeparam>
    /// <param name="stateMachine">Creates an empty state machine.</param>
    /// <param name="commands">
    /// Sent in order, and then again in random order. They may be rejected or throw. Leave out those that only timers send.
    /// </param>
    /// <param name="queries">Asked of all members, during and after the faults.</param>
    /// <param name="seed">The seed of all random choices; null for <c>RAFT_SEED</c> or a fresh one.</param>
    /// <param name="settings">Akka configuration, if the application binds serializers of its own.</param>
    /// <exception cref="StateMachineCheckException">A member differs or stops, a timer's command throws, or a call hangs.</exception>
    /// <exception cref="FormatException">No seed is given, and <c>RAFT_SEED</c> is set but is not an unsigned integer.</exception>
    public static Task RunWithFaultsAsync<TCommand, TResult>(
        Func<IStateMachine<TCommand, TResult>> stateMachine,
        IEnumerable<TCommand> commands,
        IEnumerable<object>? queries = null,
        ulong? seed = null,
        Config? settings = null)
        where TCommand : notnull => WithSubjectAsync(
            stateMachine,
            commands,
            queries?.Select(query => query ?? throw new ArgumentException("A query is null.", nameof(queries))),
            settings,
            subject => new FaultCheck<TCommand, TResult>(subject).RunAsync(seed ?? ClusterRandom.FreshSeed()));

    internal static async Task WithSubjectAsync<TCommand, TResult>(
        Func<IStateMachine<TCommand, TResult>> stateMachine,
        IEnumerable<TCommand> commands,
        IEnumerable<object>? queries,
        Config? settings,
        Func<CheckSubject<TCommand, TResult>, Task> check)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        ArgumentNullException.ThrowIfNull(commands);
        TCommand[] steps = [.. commands];
        if (steps.Length == 0)
        {
            throw new ArgumentException("The check needs at least one command.", nameof(commands));
        }

        Config quiet = "akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = local }";
        settings ??= Config.Empty;
        ActorSystem system = ActorSystem.Create("check", quiet.WithFallback(settings));
        try
        {
            ObjectCodec objects = new((ExtendedActorSystem)system);
            await check(new(stateMachine, steps, [.. queries ?? []], settings, objects)).ConfigureAwait(false);
        }
        finally
        {
            await system.Terminate().ConfigureAwait(false);
        }
    }
}
