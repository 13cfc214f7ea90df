using System.Buffers.Binary;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>A command of the <see cref="SimulatedApplication"/>. No other command of a run has its value.</summary>
/// <param name="Operation">What it does.</param>
/// <param name="Value">What it adds to the state.</param>
/// <param name="Timer">The number of a timer.</param>
/// <param name="Argument">A timer's delay in milliseconds, or where a failing command succeeds.</param>
internal readonly record struct SimulatedCommand(SimulatedOperation Operation, ulong Value, byte Timer = 0, byte Argument = 0)
{
    public string TimerKey => $"timer {Timer}";

    public static SimulatedCommand Decode(ReadOnlySpan<byte> bytes) =>
        new((SimulatedOperation)bytes[0], BinaryPrimitives.ReadUInt64LittleEndian(bytes[3..]), bytes[1], bytes[2]);

    public byte[] Encode()
    {
        byte[] bytes = [(byte)Operation, Timer, Argument, .. new byte[sizeof(ulong)]];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(3), Value);
        return bytes;
    }
}

/// <summary>The numbers differ from the first byte of any envelope.</summary>
internal enum SimulatedOperation : byte
{
    Add = 0x20,
    Schedule,
    Cancel,
    Fire,

    /// <summary>Stops the state machine.</summary>
    Fail,

    /// <summary>Pauses the state machine, except on the members whose bits are set in the argument.</summary>
    Throw,
}
