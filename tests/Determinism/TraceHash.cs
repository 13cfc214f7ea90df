using System.Diagnostics;
using System.Numerics;
using System.Runtime.InteropServices;

namespace RaftActors.Determinism;

/// <summary>A hash of all that has happened in a run. Two runs with the same seed must end with the same value.</summary>
public sealed class TraceHash
{
    private ulong _value;

    /// <summary>Gets a line for each step and each addition. The first line in which two runs differ shows where they parted.</summary>
    public TextWriter? Log { get; set; }

    public void Add(string text)
    {
        Mix(MemoryMarshal.AsBytes(text.AsSpan()));
        Log?.WriteLine(text);
    }

    public void Add(ReadOnlySpan<byte> bytes)
    {
        Mix(bytes);
        Log?.WriteLine(Convert.ToHexString(bytes));
    }

    public override string ToString() => $"{_value:x16}";

    internal static string Describe(object? work) => work switch
    {
        Delegate { Target: Task asyncMethod } => asyncMethod.GetType().GenericTypeArguments[^1].ToString(),
        Delegate code => $"{code.Method.DeclaringType}.{code.Method.Name}",
        _ => $"{work}",
    };

    internal void AddStep(long step, long milliseconds, int choices, object work)
    {
        Mix((ulong)milliseconds << 16 ^ (uint)choices);
        Log?.WriteLine($"step {step} at {milliseconds} ms, one of {choices}: {Describe(work)}");
    }

    internal void AddDraw()
    {
        Mix(0);
        Log?.WriteLine("a random number for " + new StackTrace().GetFrames().Select(frame => frame.GetMethod()?.DeclaringType)
            .FirstOrDefault(type => type?.Assembly != typeof(TraceHash).Assembly && type?.Assembly != typeof(object).Assembly));
    }

    private void Mix(ReadOnlySpan<byte> bytes)
    {
        foreach (ulong word in MemoryMarshal.Cast<byte, ulong>(bytes))
        {
            Mix(word);
        }

        foreach (byte rest in bytes[^(bytes.Length % sizeof(ulong))..])
        {
            Mix(rest);
        }
    }

    private void Mix(ulong word) => _value = (BitOperations.RotateLeft(_value, 29) + word + 1) * 0x9E3779B97F4A7C15;
}
