using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Internal.Operations.Bootstrap;

/// <summary>
/// Reads the file of a declared stream, between two runs of its node. It imports the file if the first run has found that no other node
/// holds the stream or has another file. Otherwise it only describes the file, for the next run to compare, and writes nothing.
/// </summary>
internal sealed class MemberImport(ActorSystem system, StreamLink member, NodeEnvironment environment, ILoggingAdapter log)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private readonly FileImport _import = member.Definition.Import!;
    private TimeSpan _loggedAt = environment.Clock.Now;

    public async Task RunAsync(CancellationToken cancellation)
    {
        StreamMembership founders = member.Definition.InitialMembership;
        string folder = StoreFolder.PathOf(environment.StateDirectory!, member.Id, member.Self);
        (IImportsFiles engine, int version) = EngineAndVersion();
        using FileBootstrap file = new(folder) { GivenVersion = version, OnProgress = Show };
        await file.LoadAsync(engine, _import.Path, founders, cancellation).ConfigureAwait(false);
        FoundingFile found = file.Describe(member.Id);

        // The others have consented to the content that was compared, and the file may have been replaced since.
        bool hasChanged = member.Status.ComparedFile is { } compared && compared != found;
        if (!member.Status.IsImportAgreed || hasChanged)
        {
            member.Status.ComparedFile = found;
            return;
        }

        (string, string) plugins = (environment.JournalPlugin, environment.SnapshotPlugin);
        await MemberBootstrap.ImportAsync(system, member.Id, member.Self, founders, member.Settings, plugins, file, cancellation)
            .ConfigureAwait(false);
        ImportLogLines.Imported(log, member.Id, member.Self, _import.Path, file.File.Tables, file.File.Rows, file.Version);
    }

    private (IImportsFiles Engine, int Version) EngineAndVersion()
    {
        IStateMachine machine = member.Definition.StateMachine();
        try
        {
            ITypedMachine typed = (ITypedMachine)machine;
            (int lowest, int highest) = (typed.Movable?.LastVersionInMemory + 1 ?? 0, machine.StateMachineVersion);

            // The version of a database is that of its commands, not of its schema. Even its first writes need the newest.
            int version = typed.Store!.Machine is IStateInSqlite { RunsOnlySql: true } ? highest : _import.Version;
            return _import.Version >= lowest && _import.Version <= highest
                ? ((IImportsFiles)typed.Store.Machine, version)
                : throw new RaftActorsException(
                    $"{_import.Path} is to be imported as version {_import.Version}, but the state machine allows {lowest} to {highest}");
        }
        finally
        {
            machine.OnShutdown();
        }
    }

    private void Show(string activity)
    {
        string verb = member.Status.IsImportAgreed ? "importing" : "comparing";
        string progress = member.Status.ImportProgress = $"{verb} {_import.Path}: {activity}";
        if (environment.Clock.Now is var now && now - _loggedAt >= LogInterval)
        {
            _loggedAt = now;
            ImportLogLines.Importing(log, member.Id, member.Self, progress);
        }
    }
}
