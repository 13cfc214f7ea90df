using System.Collections.Immutable;
using System.Text;
using System.Text.Unicode;
using RaftActors.Internal.Tables;
using RaftActors.Internal.Typed;

namespace RaftActors.Internal.StateMachine;

/// <summary>What the node knows about its state machine, which lives in another actor. Fixed once the node has started.</summary>
internal sealed class MachineTraits
{
    private const int MaxShown = 4096;

    private StateMachineReady _ready = new(SupportsSnapshots: false);

    public bool SupportsSnapshots => _ready.SupportsSnapshots;

    public int Version => _ready.Version;

    /// <inheritdoc cref="ITypedMachine.Schema"/>
    public ImmutableArray<byte> Schema => Typed?.Schema ?? [];

    /// <inheritdoc cref="StateMachineReady.Class"/>
    public Type? Class => _ready.Class;

    public bool IsComparable => _ready.IsComparable;

    /// <summary>Only its thread-safe members may be used.</summary>
    public ITypedMachine? Typed => _ready.Typed;

    /// <summary>A byte state machine without a version adds nothing to the log.</summary>
    public bool NeedsRules => Typed is not null || Version > 0;

    public bool IsTimed { get; private set; }

    /// <summary>Only its thread-safe members may be used; null for a byte state machine.</summary>
    public StreamTables? Tables { get; private set; }

    public void Learn(StateMachineReady ready) =>
        (_ready, IsTimed, Tables) = (ready, ready.Typed is { IsTimed: true }, ready.Typed?.Tables);

    /// <summary>An entry for an operator to read: decoded, as text, or in hexadecimal.</summary>
    public string Render(ReadOnlyMemory<byte> entry)
    {
        ReadOnlySpan<byte> start = entry.Span[..Math.Min(entry.Length, MaxShown * 4)];
        bool isText = Utf8.IsValid(entry.Span) && !start.ContainsAnyInRange((byte)0, (byte)8);
        string text = Typed?.Render(entry) ?? (isText ? Encoding.UTF8.GetString(start) : $"0x{Convert.ToHexString(start)}");
        return text.Length <= MaxShown ? text : $"{text[..MaxShown]}... ({entry.Length} bytes in all)";
    }
}
