using System.Runtime.InteropServices;
using RaftActors;

namespace SoakNode;

public interface IBookCommand;

/// <summary>Adds a number to a page, and is answered with its place there. A timer adds its negative after so many milliseconds.</summary>
public sealed record Append(long Page, long Number, byte[] Text, int? Timer) : IBookCommand, ICommand<int>
{
    public static Append Of(long page, long number, int bytes, int? timer = null) => new(page, number, TextOf(number, bytes), timer);

    /// <summary>The number, or 0 if its text has changed. No client sends 0, so the model then reports it.</summary>
    public static long Checked(long number, byte[] text) => text.AsSpan().SequenceEqual(TextOf(number, text.Length)) ? number : 0;

    private static byte[] TextOf(long number, int bytes)
    {
        byte[] text = new byte[Math.Max(sizeof(long), bytes)];
        MemoryMarshal.Cast<byte, long>(text.AsSpan()).Fill(number ^ text.Length);
        return text;
    }
}

public sealed record Drop(long Page) : IBookCommand, ICommand<int>;

public sealed record Read(long Page) : IQuery<long[]>;

public sealed record Booked(long Page, long Number, int Place) : IRaftEvent;
