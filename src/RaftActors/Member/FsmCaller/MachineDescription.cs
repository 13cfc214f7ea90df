using System.Text;
using System.Text.Unicode;
using RaftActors.Features.Commands;
using RaftActors.Features.Machines;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Finds out the <see cref="MachineTraits"/>. Analysing the types takes too long for the node's actor.</summary>
internal static class MachineDescription
{
    private const int MaxShown = 4096;

    /// <summary>What precedes a byte array in the log: the kind of format, the ID of Akka's serializer, and an empty manifest.</summary>
    private static ReadOnlySpan<byte> BytesHeader => [4, 4, 0, 0, 0, 0, 0];

    public static MachineTraits Of(IStateMachine machine)
    {
        ITypedMachine? typed = machine as ITypedMachine;
        int version = machine.StateMachineVersion;
        if (machine is IStateOnDisk)
        {
            throw new InvalidOperationException($"{nameof(IStateOnDisk)} needs a typed state machine, such as IStateMachine<TCommand>.");
        }

        if (typed?.Store is not null && version < 1)
        {
            throw new InvalidOperationException(
                $"StateMachineVersion is {version}. A state on disk needs 1 or more, so that OnVersionRaised can set up the store.");
        }

        if (typed is { Store: not null, MachineType: var type }
            && (type.IsAssignableTo(typeof(IObjectSnapshots)) || type.IsAssignableTo(typeof(IStreamedSnapshots))))
        {
            throw new InvalidOperationException(
                $"{type.Name} keeps its state on disk, so its own snapshots would never be saved or loaded. "
                + $"Keep all state in the store, and do not implement ISnapshotOf or {nameof(IStreamedSnapshots)}.");
        }

        return version < 0 ? throw new InvalidOperationException($"StateMachineVersion is {version}; it must be 0 or more.") : new()
        {
            SupportsSnapshots = machine.SupportsSnapshots,
            LacksSnapshotsInMemory = typed?.Movable is { HasSnapshotsInMemory: false },
            Version = version,
            HasMigration = typed?.Movable is not null || HasMigration(typed?.MachineType ?? machine.GetType()),
            IsComparable = StateDigest.IsAvailable(machine),
            IsTyped = typed is not null,
            IsOnDisk = typed?.MachineType.IsAssignableTo(typeof(IStateOnDisk)) == true,
            RunsOnlySql = typed?.Store?.Machine is IStateInSqlite { RunsOnlySql: true },
            NeedsSeeds = typed?.MachineType.IsAssignableTo(typeof(IStateInSqlite)) == true
                && typed.Store?.Machine is not IStateInSqlite { NeedsSeeds: false },
            IsTimed = typed is { IsTimed: true },
            Schema = typed?.Finalized.Schema.Bytes ?? [],
            Class = typed?.MachineType ?? machine.GetType(),
            Render = entry => Render(entry, typed is not null, typed?.Store?.Machine is IStateInSqlite sqlite ? sqlite.Describe : null),
        };
    }

    /// <summary>The class, or an interface of the application, replaces the default that does nothing.</summary>
    private static bool HasMigration(Type machine) => (
        from contract in machine.GetInterfaces()
        where contract.Assembly == typeof(IStateMachine).Assembly
        let map = machine.GetInterfaceMap(contract)
        from pair in map.InterfaceMethods.Zip(map.TargetMethods)
        where pair.First.Name == nameof(IStateMachine.OnVersionRaised)
        select pair.Second.DeclaringType!.Assembly != contract.Assembly).Contains(true);

    /// <summary>An entry for an operator to read: decoded, as text, or in hexadecimal.</summary>
    /// <param name="entry">Its bytes.</param>
    /// <param name="isTyped">Whether it is one of a typed state machine.</param>
    /// <param name="describe">Decodes a typed command that is a byte array, to a text of limited length, or returns null.</param>
    public static string Render(ReadOnlyMemory<byte> entry, bool isTyped, Func<byte[], string?>? describe)
    {
        if (isTyped && describe is not null && BytesIn(entry) is { } command && describe(command) is { } described)
        {
            return described;
        }

        ReadOnlySpan<byte> start = entry.Span[..Math.Min(entry.Length, MaxShown * 4)];
        bool isText = Utf8.IsValid(entry.Span) && !start.ContainsAnyInRange((byte)0, (byte)8);
        string text = isTyped ? RenderTyped(entry) : isText ? Encoding.UTF8.GetString(start) : $"0x{Convert.ToHexString(start)}";
        return text.Length <= MaxShown ? text : $"{text[..MaxShown]}... ({entry.Length} bytes in all)";
    }

    /// <summary>Null unless the command of this typed entry is a byte array.</summary>
    public static byte[]? BytesIn(ReadOnlyMemory<byte> entry) =>
        CommandVersion.Unwrap(CommandEnvelope.TryRead(entry)?.Command ?? entry).Span is var command && command.StartsWith(BytesHeader)
            ? command[BytesHeader.Length..].ToArray()
            : null;

    private static string RenderTyped(ReadOnlyMemory<byte> entry)
    {
        CommandEnvelope? envelope = CommandEnvelope.TryRead(entry);
        string text = ObjectCodec.Describe(CommandVersion.Unwrap(envelope?.Command ?? entry).Span);
        return envelope is { Kind: EnvelopeKind.Timer, Key: var key } ? $"{text} (fired by the timer '{key}')" : text;
    }
}
