using System.Security.Cryptography;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Host;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Operations.Bootstrap;
using RaftActors.Internal.Scheduling;

namespace RaftActors;

/// <summary>
/// Prepares the storage of a member before the stream runs there for the first time (braft: <c>bootstrap</c>): with its membership, and
/// with a first snapshot from a state machine when the stream does not start empty.
/// </summary>
/// <remarks>
/// There are two ways to a running stream. Either prepare all members with the same options, except for
/// <see cref="BootstrapOptions.NodeId"/>, and start them as usual. Or prepare one as the only member, start the others with empty storage
/// and <see cref="StreamDefinition.Join"/>, and add them (<see cref="RaftStream.AddMemberAsync"/>); it then replicates to them. Never
/// prepare only some of the members and start the others empty: the empty ones could elect one of themselves, and the prepared state would
/// be lost. Preparing needs the actor system's journal and snapshot store, but not the extension: load that, or start the streams,
/// afterwards.
/// </remarks>
public static class RaftBootstrap
{
    /// <summary>
    /// Writes the journal and, if requested, a snapshot through the plugins that <c>raft-actors.journal</c> names in the actor system.
    /// For a state on disk it only logs a warning if the stream exists already, so the call can stay in a program.
    /// </summary>
    /// <param name="system">An actor system whose configuration names the member's journal and snapshot store. The stream must not run in it.</param>
    /// <param name="options">What to write.</param>
    /// <param name="cancellationToken">
    /// Cancels the operation. What was written by then may have to be deleted before another attempt.
    /// </param>
    /// <exception cref="RaftConfigurationException">A setting or the membership is invalid.</exception>
    /// <exception cref="BootstrapException">
    /// The storage is not empty, the state machine cannot save its state, or a plugin failed. Unless it held data before the call, do not
    /// use the storage afterwards.
    /// </exception>
    public static async Task RunAsync(ActorSystem system, BootstrapOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        SystemDefaults.AddWithStoresTo(system);
        RaftSettings settings = new(system.Settings.Config);
        StreamMembership membership = Check(options);
        StreamSettings stream = settings.ForStream(options.Settings, $"stream {options.Id}.settings");
        if (system.HasExtension<RaftStreams>() && RaftStreams.Get(system).TryGetStream(options.Id, out _))
        {
            throw new BootstrapException(options.Id, options.NodeId, "the stream runs in this actor system");
        }

        (string, string) plugins = await OpenAsync(system, options.Id, options.NodeId, cancellationToken).ConfigureAwait(false);
        await new MemberBootstrap(system, options, membership, stream, plugins).RunAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// The same for a stream of <c>raft-actors.streams</c>: members, quorum, settings and state machine are as configured there.
    /// </summary>
    /// <param name="system">An actor system with the node's configuration, without the extension. The stream must not run in it.</param>
    /// <param name="id">The stream.</param>
    /// <param name="lastLogIndex">The last log index that the state covers; 0 for an empty state machine.</param>
    /// <param name="state">
    /// What the state machine reads with <see cref="IStateMachine.LoadSnapshotAsync"/>, to its end: the state that becomes the first
    /// snapshot. Pass it if and only if <paramref name="lastLogIndex"/> is above 0. Every member must get the same bytes and index:
    /// the stream's identity follows from them, so others make a separate history.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the operation. What was written by then may have to be deleted before another attempt.
    /// </param>
    /// <exception cref="RaftConfigurationException">
    /// A setting or the membership is invalid, the stream is not configured, or the state machine cannot read the state. Nothing is written
    /// then.
    /// </exception>
    /// <exception cref="BootstrapException">
    /// The storage is not empty, the state machine cannot save its state, or a plugin failed. Unless it held data before the call, do not
    /// use the storage afterwards.
    /// </exception>
    public static async Task RunConfiguredAsync(ActorSystem system, StreamId id, LogIndex lastLogIndex = default, Stream? state = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        if (lastLogIndex > LogIndex.Zero != state is not null)
        {
            throw new ArgumentException("A state and the index of the last entry that it covers must be given together.", nameof(state));
        }

        SystemDefaults.AddWithStoresTo(system);
        RaftSettings settings = new(system.Settings.Config);
        ConfiguredStream configured = settings.Streams.FirstOrDefault(s => s.Id == id)
            ?? throw new RaftConfigurationException(
                $"{RaftSettings.Root}.streams",
                id.ToString(),
                settings.Streams.IsEmpty ? "has no stream" : $"has no stream with this id; there are {string.Join(", ", settings.Streams.Select(s => s.Id).Order())}");
        StreamDefinition definition = ExtensionSetup.Define(configured, settings, (ExtendedActorSystem)system);
        if (definition.Join)
        {
            throw new RaftConfigurationException($"{configured.Path}.join", "on", "must be off: a member that joins gets everything from the others, and its storage stays empty until then");
        }

        IStateMachine? machine = null;
        StreamIdentity identity = default;
        if (state is not null)
        {
            using SHA256 hash = SHA256.Create();
            CryptoStream hashed = new(state, hash, CryptoStreamMode.Read, leaveOpen: true);
            await using (hashed.ConfigureAwait(false))
            {
                machine = await LoadAsync(definition, configured.StateMachine, hashed, cancellationToken).ConfigureAwait(false);
            }

            identity = StreamIdentity.Draw(FileBootstrap.Fingerprint($"{id} {Convert.ToHexString(hash.Hash!)} {lastLogIndex}"));
        }

        await RunAsync(
            system,
            new BootstrapOptions
            {
                Id = id,
                NodeId = definition.NodeId,
                Members = definition.Members,
                Quorum = definition.Quorum,
                LastLogIndex = lastLogIndex,
                StateMachine = machine is null ? null : () => machine,
                Settings = definition.Settings,
                Identity = identity,
            },
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Makes the storage of an actor system usable without the extension, and returns its plugins.</summary>
    internal static async Task<(string Journal, string Snapshots)> OpenAsync(
        ActorSystem system, StreamId id, NodeId node, CancellationToken cancellationToken)
    {
        SystemDefaults.AddWithStoresTo(system);
        RaftSettings settings = new(system.Settings.Config);
        StreamDatabases databases = new(system, settings);
        try
        {
            await databases.PrepareAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (DatabaseUnusableException e)
        {
            throw new BootstrapException(id, node, e.FullMessage(), e);
        }

        // The streams of this actor system may come long after this.
        system.ActorOf(DispatcherKeeper.Props(HoconNames.Consensus));
        return (databases.JournalPlugin, databases.SnapshotPlugin);
    }

    private static async Task<IStateMachine> LoadAsync(StreamDefinition definition, string name, Stream state, CancellationToken cancellationToken)
    {
        IStateMachine machine = definition.StateMachine();
        string key = $"stream {definition.Id}.state";
        if (machine is ITypedMachine { Store: not null })
        {
            throw new RaftConfigurationException(
                key,
                null,
                $"cannot be read from a file, because {name} keeps its state on disk. Use 'raftactors sqlite import', or call "
                + "RaftBootstrap.RunAsync with a state machine that copies the data in OnVersionRaised");
        }

        try
        {
            await machine.LoadSnapshotAsync(state, cancellationToken).ConfigureAwait(false);
            if (await state.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false) != 0)
            {
                throw new RaftConfigurationException(key, null, $"must be what {name} saves in a snapshot: it has more bytes than the machine reads");
            }
        }
        catch (Exception e) when (e is not (OperationCanceledException or RaftConfigurationException))
        {
            // User code throws what it likes; whatever it is, this is not a state of that state machine.
            throw new RaftConfigurationException(key, null, $"must be what {name} saves in a snapshot: {e.FullMessage()}", e);
        }

        return machine;
    }

    private static StreamMembership Check(BootstrapOptions options)
    {
        string key = $"stream {options.Id}.members";
        if (options.Members.IsDefault || options.Members.All(m => m.Id != options.NodeId))
        {
            throw new RaftConfigurationException(key, null, $"must contain this member, node {options.NodeId}");
        }

        if (options.LastLogIndex > LogIndex.Zero && options.StateMachine is null)
        {
            throw new RaftConfigurationException($"stream {options.Id}.state-machine", null, "must be given, because the log is to start after the entries that the state covers");
        }

        try
        {
            StreamMembership membership = new(options.Members, default, options.Quorum) { Identity = options.Identity };
            return membership.Voters.IsEmpty ? throw new RaftConfigurationException(key, null, "must contain a voter") : membership;
        }
        catch (ArgumentException e)
        {
            throw new RaftConfigurationException(key, null, e.Message, e);
        }
    }
}
