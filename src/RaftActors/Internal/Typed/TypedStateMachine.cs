using Akka.Actor;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Typed;

/// <summary>Turns the bytes of a stream into the objects of a typed state machine, and its results into bytes.</summary>
internal sealed class TypedStateMachine<TCommand, TResult>(IStateMachine<TCommand, TResult> machine, ObjectCodec codec)
    : IStateMachine, ITypedMachine
    where TCommand : notnull
{
    private readonly IObjectSnapshots? _snapshots = machine as IObjectSnapshots;
    private readonly IStreamedSnapshots? _streamed = machine as IStreamedSnapshots;
    private readonly bool _hasHash = StateDigest.ImplementsStateHash(machine.GetType(), typeof(IStateMachine<TCommand, TResult>));

    public Type MachineType => machine.GetType();

    public int StateMachineVersion => machine.StateMachineVersion;

    public bool CanDigest => _hasHash;

    public bool WritesCurrentFormat { get; set; }

    public bool SupportsSnapshots => _streamed is not null || _snapshots is not null;

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            try
            {
                Apply(entry, entries.EffectiveVersion);
            }
            catch (Exception e)
            {
                entries.FailedAt = entry.Index;
                if (e is NewerVersionNeededException)
                {
                    // The command was not decoded, so the state is exactly that before it.
                    entries.RollBackFrom(entry.Index, e);
                }

                throw;
            }
        }
    }

    public void OnVersionRaised(int previous, int current) => machine.OnVersionRaised(previous, current);

    public ulong Digest() => machine.StateHash();

    public ReadOnlyMemory<byte> ToLegacy(ReadOnlyMemory<byte> command) => CommandVersion.Unwrap(command);

    public string Render(ReadOnlyMemory<byte> command) => System.Text.Encoding.UTF8.GetString(CommandVersion.Unwrap(command).Span);

    // An answer that is serialized shares nothing with the state, which goes on changing.
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query)
    {
        try
        {
            return codec.Encode(machine.Query(codec.Decode(query)!));
        }
        catch (CommandRejectedException e)
        {
            return ObjectCodec.EncodeRejection(e.Message);
        }
    }

    public ulong StateHash() => machine.StateHash();

    public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
    {
        if (_streamed is not null)
        {
            await _streamed.SaveSnapshotAsync(destination, cancellationToken).ConfigureAwait(false);
            return;
        }

        // Before the first await, in turn with the commands.
        byte[] state = codec.Encode(_snapshots!.SaveObject());
        await destination.WriteAsync(state, cancellationToken).ConfigureAwait(false);
    }

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        if (_streamed is not null)
        {
            await _streamed.LoadSnapshotAsync(source, cancellationToken).ConfigureAwait(false);
            return;
        }

        using MemoryStream state = new();
        await source.CopyToAsync(state, cancellationToken).ConfigureAwait(false);
        _snapshots!.LoadObject(codec.Decode(state.GetBuffer().AsMemory(0, (int)state.Length))!);
    }

    public void OnLeaderStart(Term term) => machine.OnLeaderStart(term);

    public void OnLeaderStop(Term term, string reason) => machine.OnLeaderStop(term, reason);

    public void OnShutdown() => machine.OnShutdown();

    private void Apply(in CommittedEntry entry, int version)
    {
        ReadOnlyMemory<byte> data = CommandVersion.Unwrap(entry.Data);
        TCommand command = codec.Decode(data) is TCommand known
            ? known
            : throw new InvalidDataException($"Entry {entry.Index} is no {typeof(TCommand)}.");
        try
        {
            TResult result = machine.Apply(command, new EntryId(entry.Term, entry.Index), version);
            if (entry.HasWaiter)
            {
                entry.Reply(codec.Encode(result));
            }
        }
        catch (CommandRejectedException e)
        {
            entry.Reply(ObjectCodec.EncodeRejection(e.Message));
        }
    }
}

/// <summary>Typed state machines whose types are known at run time only: from a configuration or a container.</summary>
internal static class TypedStateMachine
{
    public static bool IsOne(Type type) => InterfaceOf(type) is not null;

    public static IStateMachine Wrap(object machine, ExtendedActorSystem system) =>
        (IStateMachine)Activator.CreateInstance(typeof(TypedStateMachine<,>).MakeGenericType(InterfaceOf(machine.GetType())!.GetGenericArguments()), machine, new ObjectCodec(system))!;

    private static Type? InterfaceOf(Type type) => type.GetInterfaces().FirstOrDefault(i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IStateMachine<,>));
}
